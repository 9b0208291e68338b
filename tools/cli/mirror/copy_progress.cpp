#include "tools/cli/mirror/copy_progress.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::cli {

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
  degrade(stored->state, stored->reason);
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

void copy_progress::fetched(fetch_outcome answer, std::optional<int64_t> delete_retention_ms,
                            int64_t now_ms) {
  constexpr int64_t polling_ms_max = 2000, first_copy_ms_min = 60'000;
  // No tombstone is missed by a copy without keys.
  const bool is_empty = !report_.has_begun || position_.value_or(0) == 0;
  if (is_empty) first_copy_ms_ = now_ms;
  is_first_copy_ = is_empty || (is_first_copy_ && now_ms - answered_ms_.value_or(0) < mirror_patience_ms);
  const bool keeps_up = drained_ms_ && now_ms - *drained_ms_ < polling_ms_max;
  const auto behind_ms = now_ms - std::max(report_.caught_up_ms, first_copy_ms_.value_or(0));
  // The holes of a first copy are nearly always older than it, and those of a mirror that keeps up are gaps of its source.
  if (answer.has_holes && delete_retention_ms && !keeps_up
      && behind_ms >= std::max(is_first_copy_ ? first_copy_ms_min : 0, *delete_retention_ms / 2))
    degrade(mirror_state::incomplete,
            joined("it was ", behind_ms / 1000, " s behind, and delete.retention.ms is ",
                   *delete_retention_ms, ": compaction may have removed a tombstone before it was copied"));
  answered_ms_ = now_ms;
  if (answer.is_drained) {
    drained_ms_ = now_ms;
    is_first_copy_ = false;
  }
  if (report_.has_begun) return;
  report_.has_begun = answer.has_batches || report_.source_end <= position_;
  if (report_.has_begun) report_.caught_up_ms = now_ms;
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

} // namespace pessoa::cli
