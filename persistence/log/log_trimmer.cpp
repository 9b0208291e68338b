// Removal: truncation from the end, retention and DeleteRecords from the start, and closing idle files.
//
// Each decision is one durable record in the file `state` before it is carried out. After a crash the next
// start finishes it (failures R26).
#include "persistence/log/segmented_log.hpp"

#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::persistence {

namespace {

result<void> wipe(random_file& file, uint64_t from, uint64_t end) {
  const std::vector<uint8_t> zeros(std::min<uint64_t>(end - from, 64u << 10));
  for (auto at = from; at < end; at += zeros.size())
    PESSOA_CHECK(file.write_at(at, byte_view{zeros}.first(std::min<uint64_t>(zeros.size(), end - at))));
  return {};
}

} // namespace

result<void> segmented_log::save_state(const log_state& state) {
  return replace_file(env_, directory_ + "/state", state.encode());
}

// When a file grows, a crash may leave old blocks visible in the new part. The frames that are cut here could
// then appear again, in the right place behind the right frame. So all of them are overwritten with zeros
// first. One is not enough: the journal may restore exactly the frame that the next one is chained to.
result<void> segmented_log::wipe_and_cut(random_file& file, uint64_t from, uint64_t size) {
  PESSOA_CHECK(wipe(file, from, size));
  PESSOA_CHECK(file.sync());
  return file.truncate(from);
}

// -- truncate ---

result<void> segmented_log::truncate(offset to) {
  PESSOA_CHECK(usable());
  // Once recorded, a truncation vouches that everything below it is durable: the frames that said so may be
  // removed.
  if (auto synced = sync_segments(); !synced.ok()) return fail(synced.error());
  std::lock_guard one{sync_};
  std::unique_lock shape{shape_};
  offset start, end;
  {
    std::lock_guard lock{facts_};
    start = state_.log_start;
    end = log_end_;
  }
  if (to < start)
    return error{ec::invalid_argument, named() + " cannot be truncated to " + std::to_string(to.value())
                                           + ", it begins at " + std::to_string(start.value())};
  if (to >= end) return {};
  if (auto cut = cut_files(to); !cut.ok())
    return cut.error().code == ec::invalid_argument ? cut.error() : fail(cut.error());
  return {};
}

// Requires: shape_ held exclusively, log_start <= to < log_end.
result<void> segmented_log::cut_files(offset to) {
  // The frame that holds `to` goes as a whole.
  auto next = std::upper_bound(runs_.begin(), runs_.end(), to,
                               [](offset wanted, const run& r) { return wanted < r.file->base(); });
  PESSOA_ASSERT(next != runs_.begin(), to);
  auto kept = static_cast<size_t>(next - runs_.begin()); // the last of these is the one that is cut
  auto& cut = runs_[kept - 1];
  PESSOA_TRY(auto file, cut.file->file());
  segment_facts facts{0, cut.file->base(), no_timestamp, no_timestamp, no_timestamp};
  auto measure = [&](const frame_view& view, uint64_t position, byte_view) {
    if (view.next_offset() > to) return false;
    if (position == 0) facts.first_append = view.header.append_time;
    facts.size = position + view.header.frame_length;
    facts.end = view.next_offset();
    facts.max_time = std::max(facts.max_time, view.batch.max_timestamp);
    facts.last_append = std::max(facts.last_append, view.header.append_time);
    return true;
  };
  // From the start of the segment, because the largest timestamps must not come from removed frames.
  PESSOA_TRY(auto walked, walk_frames(*file, key_, {0, cut.file->base(), std::nullopt}, cut.facts.size,
                                      walk_depth::heads, measure));
  if (walked.defect != frame_defect::none || walked.position == cut.facts.size)
    return error{ec::corrupt_data, cut.file->path() + " is damaged at byte " + std::to_string(walked.position)
                                       + ": " + to_string(walked.defect)};
  if (facts.end < state_.log_start)
    return error{ec::invalid_argument, named() + " cannot be truncated to " + std::to_string(to.value())
                                           + ": the batch that holds it begins below the log start "
                                           + std::to_string(state_.log_start.value())};
  PESSOA_CHECK(marks().lower_high_watermark(facts.end));
  {
    std::lock_guard lock{facts_};
    ++state_.generation;
    state_.truncated_to = facts.end;
    state_.truncating = true;
    state_.compacted_to = std::min(state_.compacted_to, facts.end);
    state_.rewritten_to = std::min(state_.rewritten_to, facts.end);
  }
  PESSOA_CHECK(save_state());
  // The removed frames recorded that the earlier ones were synced, so the mark is written first.
  auto& index = cut.file->index();
  index.set_durable_mark(std::min(synced_end_, facts.end));
  index.sync();
  for (size_t i = runs_.size(); i-- > kept;)
    PESSOA_CHECK(runs_[i].file->remove());
  // For the same reason as in wipe_and_cut(). Here one frame is enough: the next one has another generation,
  // so old frames behind it would not be chained to it.
  PESSOA_CHECK(wipe(*file, facts.size, facts.size + frame_header_size));
  PESSOA_CHECK(file->sync());
  PESSOA_CHECK(file->truncate(facts.size));
  PESSOA_CHECK(file->sync());
  auto entries = index.entries();
  size_t keep = 0;
  while (keep < entries.size() && entries[keep].at < facts.end && entries[keep].kind == index_kind::frame)
    ++keep;
  index.keep(keep);
  index.set_durable_mark(facts.end);
  index.sync();
  if (!index.usable()) PESSOA_CHECK(env_.remove_file(cut.file->index_path()));
  PESSOA_CHECK(drop_snapshots_above(facts.end));
  PESSOA_CHECK(env_.sync_directory(directory_));
  {
    std::lock_guard lock{facts_};
    runs_.resize(kept);
    runs_.back().facts = facts;
    log_end_ = durable_end_ = synced_end_ = facts.end;
    if (epochs_.truncate(facts.end)) epochs_saved_ = false;
    state_.truncating = false;
  }
  {
    std::lock_guard lock{hints_};
    read_hints_ = {};
  }
  PESSOA_CHECK(save_epochs_if_new());
  PESSOA_CHECK(save_state());
  written_.clear();
  tail_ = {};
  tail_.last_indexed = keep == 0 ? 0 : entries[keep - 1].position;
  tail_.last_crc = walked.last_crc;
  if (!tail_.last_crc && kept > 1) {
    PESSOA_TRY(tail_.last_crc, last_crc_of(runs_[kept - 2], key_));
  }
  // The producer table does not know earlier batches, so it cannot be truncated. It is built again from a
  // snapshot and the headers behind it.
  recovery_report ignored;
  return load_producers(log_end_, ignored);
}

// -- retention ---

result<uint64_t> segmented_log::remove_before(offset start) {
  PESSOA_CHECK(usable());
  std::unique_lock shape{shape_, std::defer_lock};
  {
    std::lock_guard lock{facts_};
    start = std::min(start, log_end_);
    if (start <= state_.log_start) return uint64_t{0};
  }
  // The new start vouches for all that lies below. Some of it may have been acknowledged before it was synced.
  if (start > durable_end())
    if (auto synced = sync_segments(); !synced.ok()) return fail(synced.error());
  // Everything is removed: the active segment goes only when its successor exists (failures R17).
  if (start == log_end() && runs_.back().facts.size > 0)
    if (auto rolled = roll(); !rolled.ok())
      return rolled.error().code == ec::disk_full ? rolled.error() : fail(rolled.error());
  if (auto kept = keep_producers_of(start); !kept.ok())
    return kept.error().code == ec::disk_full ? kept.error() : fail(kept.error());
  // The new start is visible only when it is durable. If saving fails, a crash may leave either one, and both
  // are valid.
  auto moved = state_;
  moved.log_start = start;
  if (auto saved = save_state(moved); !saved.ok())
    return saved.error().code == ec::disk_full ? saved.error() : fail(saved.error());
  {
    std::lock_guard lock{facts_};
    state_.log_start = start;
  }
  PESSOA_PROBE("records_removed_from_the_start");
  shape.lock();
  uint64_t freed = 0;
  while (runs_.size() > 1 && runs_.front().facts.end <= start) {
    auto& gone = runs_.front();
    freed += gone.facts.size;
    if (auto removed = gone.file->remove(); !removed.ok()) return fail(removed.error());
    std::lock_guard lock{facts_};
    runs_.erase(runs_.begin());
  }
  std::lock_guard lock{facts_};
  if (epochs_.remove_before(start)) epochs_saved_ = false;
  return freed;
}

// -- beginning anew ---

result<void> segmented_log::begin_anew(offset at) {
  auto end = log_end();
  if (at < end)
    return error{ec::invalid_argument, named() + " cannot begin anew at " + std::to_string(at.value())
                                           + ", it ends at " + std::to_string(end.value())};
  PESSOA_CHECK(remove_before(end));
  if (at == end) return {};
  if (auto moved = move_to_empty_segment(at); !moved.ok()) return fail(moved.error());
  return {};
}

// Old epochs and producers could contradict the new records, so they are removed before the start moves.
// After a crash from then on, recovery finds a log that ends below its start, and finishes this.
result<void> segmented_log::move_to_empty_segment(offset at) {
  {
    std::lock_guard lock{facts_};
    epochs_ = {};
    epochs_saved_ = false;
    producers_ = {};
  }
  PESSOA_CHECK(save_epochs_if_new());
  PESSOA_CHECK(save_producers(true));
  auto moved = state_;
  moved.log_start = at;
  PESSOA_CHECK(save_state(moved));
  std::lock_guard one{sync_};
  std::unique_lock shape{shape_};
  {
    std::lock_guard lock{facts_};
    state_.log_start = log_end_ = durable_end_ = synced_end_ = at;
  }
  PESSOA_CHECK(add_segment(at));
  tail_ = {};
  while (runs_.size() > 1) {
    PESSOA_CHECK(runs_.front().file->remove());
    std::lock_guard lock{facts_};
    runs_.erase(runs_.begin());
  }
  return {};
}

std::optional<offset> segmented_log::retention_start(timestamp now, offset limit) const {
  std::lock_guard lock{facts_};
  uint64_t size = 0;
  for (auto& r : runs_)
    size += r.facts.size;
  offset start = state_.log_start;
  for (size_t i = 0; i < runs_.size(); ++i) {
    auto& facts = runs_[i].facts;
    if (facts.size == 0 || facts.end > limit) break;
    bool active = i + 1 == runs_.size();
    // By append time: timestamps that clients set can neither keep nor delete records (failures N5).
    auto age = now - facts.last_append;
    bool old = settings_.retention_ms >= 0 && age > settings_.retention_ms;
    bool large = !active && settings_.retention_bytes >= 0
                 && size - facts.size >= static_cast<uint64_t>(settings_.retention_bytes);
    if (!old && !large) break;
    size -= facts.size;
    start = facts.end;
  }
  if (start <= state_.log_start) return std::nullopt;
  return start;
}

void segmented_log::apply(log_settings settings) {
  std::lock_guard lock{facts_};
  settings_ = settings;
}

// -- letting go ---

result<void> segmented_log::checkpoint() {
  PESSOA_TRY([[maybe_unused]] auto synced, sync());
  auto& active = runs_.back();
  active.file->index().sync();
  if (unsnapshot_bytes_ > 0 || producers_.size() > 0) PESSOA_CHECK(save_producers(false));
  log_checkpoint checkpoint;
  checkpoint.generation = state_.generation;
  checkpoint.log_end = log_end_;
  checkpoint.active_base = active.file->base();
  checkpoint.active_size = active.facts.size;
  checkpoint.has_last_crc = tail_.last_crc.has_value();
  checkpoint.last_crc = tail_.last_crc.value_or(0);
  checkpoint.max_time = active.facts.max_time;
  checkpoint.first_append = active.facts.first_append;
  checkpoint.last_append = active.facts.last_append;
  return replace_file(env_, directory_ + "/checkpoint", checkpoint.encode());
}

// Writes an index entry for the last frame and a producer snapshot, so that a start after a kill reads little
// of an idle log.
void segmented_log::settle_idle() {
  if (failed() || runs_.empty() || !producers_loaded_) return;
  auto& active = runs_.back();
  auto little = static_cast<uint64_t>(settings_.index_interval_bytes) / 16;
  if (tail_.last && active.facts.size - tail_.last_indexed > little) {
    active.file->index().add(*tail_.last);
    tail_.last_indexed = tail_.last->position;
    tail_.last.reset();
  }
  if (replay_bytes_ > settings_.producer_snapshot_bytes / 16) snapshot_producers();
}

void segmented_log::release_files() {
  // Records that are durable in the journal may not have reached the segment yet. If write-back fails after
  // the file was closed, no error is reported: a later sync would succeed, and the journal would drop the
  // only copy.
  bool unsynced;
  {
    std::lock_guard lock{facts_};
    unsynced = !failed_ && synced_end_ < log_end_;
  }
  if (unsynced)
    if (auto synced = sync_segments(); !synced.ok()) fail(synced.error());
  settle_idle();
  std::unique_lock shape{shape_};
  for (auto& r : runs_)
    r.file->release();
}

} // namespace pessoa::persistence
