#include "persistence/log/log_repair.hpp"

#include "persistence/log/journal_replay.hpp"
#include "persistence/log/log_sync.hpp"
#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::persistence {

result<void> log_repair::restore_tail(unclean_tail tail, const journal_frames& journal) {
  const auto state = log_.current_state();
  const auto valid_size = tail.scan.end.position;
  PESSOA_TRY(auto file, log_.active_segment().file->file());
  if (valid_size < tail.file_size) {
    PESSOA_PROBE("torn_tail_cut");
    PESSOA_CHECK(wipe_and_cut(*file, valid_size, tail.file_size));
    report_.torn_bytes_cut = tail.file_size - valid_size;
  } else if (state.truncating) {
    // An earlier truncation may have failed in its sync and only look done: it is repeated.
    PESSOA_CHECK(file->truncate(tail.file_size + frame_alignment));
    PESSOA_CHECK(file->truncate(tail.file_size));
  }
  const auto recorded_durable_end = tail.scan.durable_end;
  bool has_unsynced;
  {
    mutex_lock lock{log_.mutex};
    log_.synced_end = std::min(log_.log_end, tail.scan.synced_end);
    has_unsynced = log_.synced_end < log_.log_end;
  }
  if (has_unsynced) PESSOA_CHECK(write_again(std::move(tail.scan), journal, tail.from_journal));
  {
    // New frames must not record a higher durable end than is certain: nothing is synced yet.
    mutex_lock lock{log_.mutex};
    log_.durable_end = std::max(log_.synced_end, std::min(recorded_durable_end, log_.log_end));
  }
  if (!tail.from_journal.empty()) {
    PESSOA_PROBE("journal_replayed");
    PESSOA_CHECK(writer_.write(tail.from_journal));
    report_.frames_from_journal = tail.from_journal.size();
  }
  writer_.forget_written_frames();
  if (log_.current_end() < state.local_start()) PESSOA_CHECK(continue_at_local_start());
  return log_.producers.drop_snapshots_above(log_.current_end());
}

// -- unsynced frames ---

// After a failed sync the kernel keeps pages that never reached the disk and marks them clean: the next
// process reads them, and its own sync succeeds (failures S8). So frames that are not known to be synced are
// written again before they count. Never in place, because some may have been acknowledged: frames that the
// journal has are cut here and come back in `to_append`; others are copied to a new segment, and then removed
// from the old one.
result<void> log_repair::write_again(scan_result scan, const journal_frames& journal,
                                     std::vector<frame_input>& to_append) {
  PESSOA_PROBE("doubtful_frames_written_again");
  const auto synced_end = scan.synced_facts.end; // a mark inside a batch vouches for what lies before it
  auto journalled = journal_tail_from(synced_end, journal, log_.current_state());
  bool in_journal;
  {
    mutex_lock lock{log_.mutex};
    auto epochs = log_.epochs;
    epochs.truncate(synced_end);
    in_journal = !journalled.frames.empty() && journalled.end >= log_.log_end
                 && epochs_ascend(journalled.frames, epochs.last());
  }
  auto active = log_.active_segment();
  if (!in_journal) PESSOA_CHECK(check_space_for_copy(active.facts.size - scan.synced_facts.size));
  active.facts = scan.synced_facts;
  segment_tail tail{.last_crc = scan.synced_crc,
                    .last_indexed = truncate_index(active.file->index(), synced_end)};
  if (!tail.last_crc && active.facts.size > 0) {
    PESSOA_TRY(tail.last_crc, last_crc_of(active, log_.directory.key()));
  }
  if (!in_journal) tail.begin_segment();
  writer_.reset_tail(tail);
  {
    mutex_lock lock{log_.mutex};
    log_.segments.active().facts = active.facts;
    log_.log_end = log_.durable_end = log_.synced_end = synced_end;
    if (log_.epochs.truncate(synced_end)) log_.epochs_saved = false;
  }
  if (!in_journal) return copy_to_new_segment(synced_end, std::move(scan.unsynced));
  PESSOA_TRY(auto file, active.file->file());
  PESSOA_CHECK(file->truncate(active.facts.size));
  to_append = std::move(journalled.frames);
  return {};
}

// Without space the frames stay unsynced: opening fails, and is tried again when there is space.
result<void> log_repair::check_space_for_copy(uint64_t size) {
  const auto space = log_.directory.env().space(log_.directory.path());
  auto needed = 2 * size + (64u << 10);
  if (!space || space->free_bytes >= needed) return {};
  return error{
      ec::disk_full,
      log_.directory.log_name() + ": records that may not be on the disk must be written again, which needs "
          + std::to_string(needed) + " bytes, and " + std::to_string(space->free_bytes) + " are free"};
}

result<void> log_repair::copy_to_new_segment(offset base, std::deque<unsynced_frame> unsynced) {
  auto& env = log_.directory.env();
  std::vector<frame_input> frames;
  for (auto& frame : unsynced)
    frames.push_back({std::move(frame.batch), frame.view.header.append_time, frame.view.header.durable_end});
  auto folder = log_.directory.path_of(copy_folder);
  PESSOA_CHECK(env.remove_tree(folder));
  PESSOA_CHECK(env.create_directories(folder));
  auto copy = std::make_shared<segment>(env, folder, log_.directory.key(), base);
  PESSOA_CHECK(copy->create());
  // The copy replaces the old segment if both have the same name; otherwise it follows it until that is cut.
  // Recovery handles both after a crash.
  const auto old = log_.active_segment();
  const bool replaces = base == old.base();
  {
    mutex_lock lock{log_.mutex};
    if (replaces) log_.segments.keep_first(log_.segments.size() - 1);
    log_.segments.push_back({copy, {.end = base}});
  }
  PESSOA_CHECK(writer_.write_without_roll(frames));
  PESSOA_TRY(auto file, copy->file());
  PESSOA_CHECK(file->sync());
  file.reset();
  auto entries = copy->index().entries();
  copy->release();
  auto placed = log_.directory.segment_at(base);
  old.file->release();
  PESSOA_CHECK(env.remove_file(placed->index_path()));
  PESSOA_CHECK(env.rename(copy->path(), placed->path()));
  PESSOA_CHECK(log_.directory.sync());
  for (auto& entry : entries)
    placed->index().add(entry);
  {
    mutex_lock lock{log_.mutex};
    log_.segments.active().file = placed;
  }
  if (!replaces) {
    require_epoch_file(log_);
    PESSOA_TRY(auto cut, old.file->file());
    PESSOA_CHECK(cut->truncate(old.facts.size));
    PESSOA_CHECK(cut->sync());
    old.file->index().add(end_entry_of(old.facts));
    old.file->index().sync();
    old.file->release();
  }
  return env.remove_tree(folder);
}

// All records were removed or evicted. The new segment is created first, so that there always is one.
result<void> log_repair::continue_at_local_start() {
  const auto start = log_.current_state().local_start();
  {
    mutex_lock lock{log_.mutex};
    log_.log_end = log_.durable_end = log_.synced_end = start;
    if (!log_.state.has_evicted()) log_.epochs = {};
    log_.epochs_saved = false;
  }
  writer_.reset_tail({});
  PESSOA_CHECK(writer_.add_segment(start));
  if (const auto state = log_.current_state(); state.has_transactions()) {
    PESSOA_TRY(auto markers, load_last_markers(log_.directory, state, start));
    log_.producers.set_transactions(std::move(markers));
  }
  if (log_.producers.size() > 0) PESSOA_CHECK(writer_.save_producers(true));
  exclusive_lock files{log_.files_mutex};
  PESSOA_CHECK(log_.remove_segments_below(start));
  return {};
}

// -- finish ---

result<void> log_repair::finish(bool is_new) {
  const auto end = log_.current_end();
  PESSOA_CHECK(report_.clean ? log_.producers.drop_snapshots_above(end) : sync_recovered(is_new));
  {
    mutex_lock lock{log_.mutex};
    log_.durable_end = log_.synced_end = end;
  }
  PESSOA_CHECK(log_.marks.lower_high_watermark(end));
  PESSOA_CHECK(finish_truncation());
  return finish_removal();
}

// After a crash the file, the names in its directory and the directory's own name may be in the page cache
// only (docs/internals/protocols/durability.md).
result<void> log_repair::sync_recovered(bool is_new) {
  const auto active = log_.active_segment();
  const auto end = log_.current_end();
  bool unchanged, all_synced;
  {
    mutex_lock lock{log_.mutex};
    unchanged = report_.torn_bytes_cut == 0 && log_.epochs_saved;
    all_synced = log_.synced_end == end && !log_.state.truncating;
  }
  // The only file is empty, and its name was synced at creation. A mark would need an index file for nothing.
  if (unchanged && is_new && active.facts.size == 0) return log_.directory.sync_parent();
  // The mark is written after a sync of the file and its name. If it is at the end, the file needs no sync;
  // only the small files may have newer names.
  if (unchanged && all_synced && active.file->index().durable_mark() == end) return log_.directory.sync();
  PESSOA_TRY(auto file, active.file->file());
  PESSOA_CHECK(file->sync());
  PESSOA_CHECK(save_epochs_if_changed(log_));
  PESSOA_CHECK(log_.directory.sync());
  PESSOA_CHECK(log_.directory.sync_parent());
  active.file->index().set_durable_mark(end);
  return {};
}

result<void> log_repair::finish_truncation() {
  auto state = log_.current_state();
  if (!state.truncating) return {};
  const auto active = log_.active_segment();
  active.file->index().set_durable_mark(log_.current_end());
  PESSOA_CHECK(log_.directory.sync_or_remove_index(*active.file));
  state.truncating = false;
  PESSOA_CHECK(log_.directory.save_state(state));
  mutex_lock lock{log_.mutex};
  log_.state = state;
  return {};
}

// Recovery needed the segments that an interrupted removal left, for the producer state.
result<void> log_repair::finish_removal() {
  const auto start = log_.current_state().local_start();
  if (log_.current_segments().count_below(start) == 0) return {};
  PESSOA_CHECK(writer_.save_producers_for_removal(start));
  exclusive_lock files{log_.files_mutex};
  PESSOA_CHECK(log_.remove_segments_below(start));
  return {};
}

} // namespace pessoa::persistence
