#include "services/mirror/copy_progress.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::mirror {

mirror_report copy_progress::report(int64_t now_ms) const {
  auto out = report_;
  out.reported_ms = now_ms;
  // Without the source's end, a report without an obstacle would say that nothing is missing.
  if (has_seen_end_ && obstructed_ms_ && now_ms - *obstructed_ms_ < mirror_patience_ms) out.obstacle.clear();
  return out;
}

void copy_progress::moved_to(int64_t position) {
  position_ = position;
  note_caught_up();
}

void copy_progress::adopt(const std::optional<mirror_report>& stored) {
  const bool is_first = !std::exchange(has_adopted_, true);
  const bool has_offsets = position_.value_or(0) > 0;
  if (is_first && has_offsets) report_.has_begun = true;
  if (!stored) {
    if (is_first && has_offsets)
      degrade(mirror_state::incomplete,
              joined("the group ", mirror_group,
                     " has lost its report, so it is unknown whether records are missing"));
    return;
  }
  adopt_fault(*stored);
  report_.has_begun |= stored->has_begun;
  if (!has_seen_end_) report_.source_end = stored->source_end;
  report_.caught_up_ms =
      is_first ? stored->caught_up_ms : std::max(report_.caught_up_ms, stored->caught_up_ms);
  if (is_first && !stored->obstacle.empty()) {
    if (report_.obstacle.empty()) report_.obstacle = stored->obstacle;
    obstructed_ms_ = 0;
  }
  note_caught_up();
}

void copy_progress::saw_end(int64_t end, int64_t asked_ms) {
  constexpr int64_t spacing_ms = 1000;
  constexpr size_t ends_max = 64;
  has_seen_end_ = true;
  report_.source_end = end;
  // The newest entry stays the latest end, and those before it lie apart.
  if (ends_.size() == ends_max
      || (ends_.size() >= 2 && ends_.back().time_ms - ends_[ends_.size() - 2].time_ms < spacing_ms))
    ends_.pop_back();
  while (!ends_.empty() && ends_.back().end >= end)
    ends_.pop_back();
  ends_.push_back({end, asked_ms});
  note_caught_up();
}

void copy_progress::note_caught_up() {
  // The first stored report replaces the time. A source that went back ends below the position.
  if (!has_adopted_ || report_.state == mirror_state::stopped || suspected_ms_) return;
  for (; !ends_.empty() && ends_.front().end <= position_; ends_.pop_front())
    report_.caught_up_ms = std::max(report_.caught_up_ms, ends_.front().time_ms);
}

void copy_progress::saw_start(int64_t start) {
  if (const auto position = position_.value_or(0); start > position && report_.has_begun)
    degrade(mirror_state::incomplete, joined("the source removed the offsets ", position, " to ", start - 1,
                                             " before they were copied"));
}

void copy_progress::fetched(const fetch_outcome& answer, std::optional<int64_t> delete_retention_ms,
                            int64_t now_ms) {
  // No tombstone is missed by a copy without keys.
  const bool is_empty = !report_.has_begun || position_.value_or(0) == 0;
  if (drained_ && drained_->end <= position_) complete_ms_ = std::max(complete_ms_, drained_->time_ms);
  if (is_empty) complete_ms_ = answer.asked_ms;
  if (answer.drained_end) drained_ = seen_end{*answer.drained_end, answer.asked_ms};
  const auto behind_ms = now_ms - std::max(report_.caught_up_ms, complete_ms_);
  if (answer.has_holes && !is_empty && delete_retention_ms && behind_ms >= *delete_retention_ms / 2)
    degrade(mirror_state::incomplete,
            joined("it was ", behind_ms, " ms behind, and delete.retention.ms is ", *delete_retention_ms,
                   ": compaction may have removed a tombstone before it was copied, so raise that setting at "
                   "the source for a new copy"));
  if (report_.has_begun) return;
  report_.has_begun = answer.has_batches || report_.source_end <= position_;
  if (report_.has_begun) report_.caught_up_ms = answer.asked_ms;
}

void copy_progress::suspect(std::string reason, int64_t now_ms) {
  const auto since = suspected_ms_;
  obstruct(reason, now_ms);
  suspected_ms_ = since.value_or(now_ms);
  if (now_ms - *suspected_ms_ >= mirror_patience_ms) stop(std::move(reason));
}

void copy_progress::obstruct(std::string reason, int64_t now_ms) {
  report_.obstacle = std::move(reason);
  if (!obstructed_ms_) obstructed_ms_ = now_ms;
  suspected_ms_.reset();
}

void copy_progress::clear_obstacle() {
  report_.obstacle.clear();
  obstructed_ms_.reset();
  suspected_ms_.reset();
}

void copy_progress::degrade(mirror_state state, std::string reason) {
  if (state <= report_.state) return;
  // The first reason stays true.
  report_.reason = report_.reason.empty() || reason.ends_with(report_.reason)
                       ? std::move(reason)
                       : reason + "; " + report_.reason;
  report_.state = state;
}

} // namespace pessoa::mirror
