// Producer state: read from the newest snapshot and the batch headers behind it when a log is opened or cut.
// A snapshot is written when a start would have to read much, and before segments are removed.
#include "persistence/log/segmented_log.hpp"

#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::persistence {

// -- read ---

// The newest snapshot at or below `end`, and the headers behind it as far as the segments' facts go.
result<segmented_log::recovered_producers> segmented_log::replay_producers(offset end,
                                                                           recovery_report& report) {
  auto loaded = snapshots_.load(end, report.producers_rebuilt);
  auto table = std::move(loaded.second);
  auto base = runs_.front().file->base();
  // Records between the snapshot and the first segment are missing, so the snapshot may be outdated: an
  // unknown producer is better than a wrong one.
  if (loaded.first < base) {
    table = {};
    report.producers_rebuilt = true;
  }
  offset from = std::max(loaded.first, base);
  unsnapshot_bytes_ = replay_bytes_ = 0;
  snapshot_end_ = loaded.first;
  for (auto& r : runs_) {
    if (r.facts.end <= from) continue;
    PESSOA_CHECK(replay_run(r, from, table, report));
    if (&r != &runs_.back()) r.file->release();
  }
  return recovered_producers{from, std::move(table)};
}

// Applies a segment's batch headers from `from` on. Damage is a loss, except below the log start.
result<void> segmented_log::replay_run(run& r, offset from, producer_table& table, recovery_report& report) {
  walk_start start{0, r.file->base(), std::nullopt};
  if (auto entry = r.file->index().find(from); entry && entry->kind == index_kind::frame)
    start = {entry->position, entry->at, std::nullopt};
  PESSOA_TRY(auto file, r.file->file());
  auto replay = [&](const frame_view& view, uint64_t, byte_view) {
    if (view.header.base < from) return true;
    table.apply(view.batch, view.header.append_time);
    note_replay(view.header);
    return true;
  };
  walk_end walked;
  // The frame behind the last one is not read here, so the end that the last one claims is compared with the
  // known end.
  auto walk = [&](const walk_start& at) -> result<bool> {
    PESSOA_TRY(walked, walk_frames(*file, key_, at, r.facts.size, walk_depth::heads, replay));
    report.bytes_read += walked.bytes_read;
    if (walked.position != r.facts.size) return false;
    if (walked.next.value_or(r.facts.end) == r.facts.end) return true;
    walked.defect = frame_defect::false_end;
    return false;
  };
  PESSOA_TRY(auto whole, walk(start));
  if (!whole && start.position != 0) { // the index lied: from the beginning, then
    PESSOA_TRY(whole, walk({0, r.file->base(), std::nullopt}));
  }
  if (whole) return {};
  if (r.facts.end
      <= state_.log_start) { // below the log start: no loss, but a gap as before the first segment
    table = {};
    return {};
  }
  // The same holds for the removed part of this segment, if the index knows where that ends.
  if (auto kept = r.file->index().find(state_.log_start);
      kept && kept->kind == index_kind::frame && kept->position >= walked.position) {
    table = {};
    PESSOA_TRY(whole, walk({kept->position, kept->at, std::nullopt}));
    if (whole) return {};
  }
  lose(r.file->path() + " is damaged at byte " + std::to_string(walked.position) + ": "
           + to_string(walked.defect),
       report);
  return {};
}

result<void> segmented_log::load_producers(offset end, recovery_report& report) {
  if (runs_.empty()) return {};
  PESSOA_TRY(auto found, replay_producers(end, report));
  std::lock_guard lock{facts_};
  producers_ = std::move(found.table);
  return {};
}

// -- write ---

void segmented_log::note_replay(const frame_header& frame) {
  if (frame.base < snapshot_end_) return; // recovery writes it again, and a durable snapshot has it
  unsnapshot_bytes_ += frame.frame_length;
  replay_bytes_ += head_reading(frame.frame_length);
}

void segmented_log::snapshot_producers_if_due() {
  if (!producers_loaded_) return; // recovery appends before it knows the producers
  // Weighs what a start would have to read against writing the table. Logs that are written in the same
  // rhythm take turns.
  auto allowed = settings_.producer_snapshot_bytes;
  allowed -= static_cast<uint64_t>(key_.index.value()) * 7 % 16 * (allowed / 32);
  constexpr uint64_t entry_bytes = 200;
  if (replay_bytes_ < allowed || unsnapshot_bytes_ < producers_.size() * 32 * entry_bytes) return;
  snapshot_producers();
}

void segmented_log::snapshot_producers() {
  {
    std::lock_guard lock{facts_};
    auto newest = runs_.back().facts.last_append;
    producers_.expire(newest, producer_expiry::after(settings_.producer_expiry_ms), settings_.producers_max);
  }
  // A failed snapshot only makes the next start slower.
  if (!save_producers(false).ok()) return;
  PESSOA_PROBE("producers_saved");
  tail_.index_next = true;
}

// Requires: all that was written is durable.
result<void> segmented_log::save_producers(bool durable) {
  bool frames_gone = runs_.front().file->base() > offset{0};
  durable = durable || (frames_gone && durable_snapshot_end_ == offset{0});
  if (log_end_ != durable_snapshot_end_) // else it exists, and replacing it would risk it
    PESSOA_CHECK(snapshots_.write(log_end_, producers_, durable, durable_snapshot_end_));
  unsnapshot_bytes_ = replay_bytes_ = 0;
  snapshot_end_ = log_end_;
  if (durable) durable_snapshot_end_ = log_end_;
  return {};
}

result<void> segmented_log::drop_snapshots_above(offset end) {
  if (durable_snapshot_end_ > end) durable_snapshot_end_ = offset{0};
  return snapshots_.remove_above(end);
}

// Keeps the producer state of segments that are about to be removed: with an older snapshot a start would
// accept a duplicate as new, and refuse the next batch as out of order. Requires: all that was written is
// durable.
result<void> segmented_log::keep_producers_of(offset start) {
  size_t front = 0;
  while (front + 1 < runs_.size() && runs_[front].facts.end <= start)
    ++front;
  if (durable_snapshot_end_ >= runs_[front].file->base() || producers_.size() == 0) return {};
  return save_producers(true);
}

} // namespace pessoa::persistence
