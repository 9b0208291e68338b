#include "persistence/log/log_trimmer.hpp"

#include "persistence/log/log_sync.hpp"
#include "schema/base/joined.hpp"
#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::persistence {

namespace {

// Like truncate_index(), but it also stops at an end entry, which a roll on a full disk may have left.
uint64_t keep_frame_entries_below(segment_index& index, offset end) {
  auto entries = index.entries();
  auto stale = std::find_if(entries.begin(), entries.end(),
                            [](const index_entry& entry) { return entry.kind != index_kind::frame; });
  return truncate_index(index, stale == entries.end() ? end : std::min(end, stale->at));
}

} // namespace

// -- from the end ---

result<void> log_trimmer::truncate(offset to) {
  PESSOA_CHECK(log_.check_writable());
  // Once recorded, a truncation vouches that everything below it is durable: the frames that said so may be
  // removed.
  if (auto synced = sync_segments(log_); !synced.ok()) return log_.fail_unless_disk_full(synced.error());
  mutex_lock one_sync{log_.sync_mutex};
  exclusive_lock files{log_.files_mutex};
  if (auto start = log_.current_state().local_start(); to < start)
    return error{ec::invalid_argument, log_.directory.log_name() + " cannot be truncated to "
                                           + std::to_string(to.value()) + ", it begins at "
                                           + std::to_string(start.value())};
  if (to >= log_.current_end()) return {};
  const auto generation = log_.current_state().generation;
  auto cut = cut_files(to);
  if (cut.ok() || cut.error().code == ec::invalid_argument) return cut;
  const bool has_begun = log_.current_state().generation != generation;
  return has_begun ? log_.fail(cut.error()) : log_.fail_unless_disk_full(cut.error());
}

// The frame that holds `to` goes as a whole.
result<log_trimmer::cut_point> log_trimmer::find_cut(const segment_list& segments, offset to) const {
  auto index = segments.index_of(to);
  PESSOA_ASSERT(index.has_value(), to);
  auto& entry = segments[*index];
  PESSOA_TRY(auto file, entry.file->file());
  segment_facts facts{.end = entry.base()};
  auto keep = [&](const frame_view& view, uint64_t position, byte_view) {
    if (view.next_offset() > to) return false;
    extend(facts, view, position);
    return true;
  };
  // From the start of the segment, because the largest timestamps must not come from removed frames.
  PESSOA_TRY(auto walked, walk_frames(*file, log_.directory.key(), {0, entry.base(), std::nullopt},
                                      entry.facts.size, walk_depth::heads, keep));
  if (walked.defect != frame_defect::none || walked.position == entry.facts.size)
    return error{ec::corrupt_data, describe_damage(*entry.file, walked.position, walked.defect)};
  if (auto start = log_.current_state().local_start(); facts.end < start)
    return error{ec::invalid_argument, log_.directory.log_name() + " cannot be truncated to "
                                           + std::to_string(to.value())
                                           + ": the batch that holds it begins below the log start "
                                           + std::to_string(start.value())};
  return cut_point{*index, facts, walked.last_crc};
}

// Requires: local_start <= to < log_end.
result<void> log_trimmer::cut_files(offset to) {
  const auto segments = log_.current_segments();
  PESSOA_TRY(const auto cut, find_cut(segments, to));
  const auto end = cut.facts.end;
  auto& active = *segments[cut.segment].file;
  PESSOA_TRY(auto file, active.file());
  PESSOA_CHECK(save_producers_for_cut(segments, end));
  PESSOA_CHECK(log_.marks.lower_high_watermark(end));
  auto state = log_.current_state();
  ++state.generation;
  state.truncated_to = end;
  state.truncating = true;
  state.compacted_to = std::min(state.compacted_to, end);
  state.rewritten_to = std::min(state.rewritten_to, end);
  PESSOA_CHECK(log_.commit_state(state));
  offset synced_end;
  {
    mutex_lock lock{log_.mutex};
    synced_end = std::min(log_.synced_end, end);
  }
  // The removed frames recorded that the earlier ones were synced, so the mark is written first.
  auto& index = active.index();
  index.set_durable_mark(synced_end);
  index.sync();
  for (auto last = segments.size() - 1; last > cut.segment; --last)
    PESSOA_CHECK(segments[last].file->remove());
  // For the same reason as in wipe_and_cut(). Here one frame is enough: the next one has another generation,
  // so old frames behind it would not be chained to it.
  PESSOA_CHECK(wipe(*file, cut.facts.size, cut.facts.size + frame_header_size));
  PESSOA_CHECK(file->sync());
  PESSOA_CHECK(file->truncate(cut.facts.size));
  PESSOA_CHECK(file->sync());
  segment_tail tail{.last_crc = cut.last_crc, .last_indexed = keep_frame_entries_below(index, end)};
  index.set_durable_mark(end);
  PESSOA_CHECK(log_.directory.sync_or_remove_index(active));
  PESSOA_CHECK(log_.producers.drop_snapshots_above(end));
  PESSOA_CHECK(log_.directory.sync());
  {
    mutex_lock lock{log_.mutex};
    log_.segments.keep_first(cut.segment + 1);
    log_.segments.active().facts = cut.facts;
    log_.log_end = log_.durable_end = log_.synced_end = end;
    if (log_.epochs.truncate(end)) log_.epochs_saved = false;
  }
  reader_.forget_positions();
  PESSOA_CHECK(save_epochs_if_changed(log_));
  if (auto recorded = log_.begin_change(); !recorded && recorded.error().code != ec::disk_full)
    return recorded;
  if (!tail.last_crc && cut.segment > 0) {
    PESSOA_TRY(tail.last_crc, last_crc_of(segments[cut.segment - 1], log_.directory.key()));
  }
  writer_.reset_tail(tail);
  PESSOA_CHECK(log_.remove_unused_transaction_files());
  return writer_.reload_producers();
}

// An eviction may come so soon after a write that the only durable snapshot lies in the part that is cut. The producers
// whose batches are evicted would go with it, and their retries would be stored again.
result<void> log_trimmer::save_producers_for_cut(const segment_list& segments, offset end) {
  const auto state = log_.current_state();
  const auto first_base = segments[0].base();
  if (state.evicted_to == offset{0} || first_base == offset{0}) return {};
  log_.producers.write_deferred_snapshot();
  producer_snapshots snapshots{log_.directory.env(), log_.directory.path()};
  bool lost = false;
  auto [at, table] = snapshots.load(end, lost);
  if (at < first_base) {
    at = first_base;
    table = log_.producers.table().below(at);
    PESSOA_TRY(table.transactions(), load_last_markers(log_.directory, state, at));
  }
  PESSOA_CHECK(snapshots.write(at, table.encode(), true, at));
  log_.producers.set_durable_snapshot(at);
  return {};
}

// -- from the start ---

result<uint64_t> log_trimmer::remove_before(offset start) {
  PESSOA_CHECK(log_.begin_change());
  bool all_durable;
  {
    mutex_lock lock{log_.mutex};
    start = std::min(start, log_.log_end);
    if (start <= log_.state.log_start) return uint64_t{0};
    // Without an epoch file, a start would read the first frame, and take damage in removed records for a loss.
    all_durable = start <= log_.durable_end && log_.needs_epoch_file;
  }
  require_epoch_file(log_);
  // The new start vouches for all that lies below. Some of it may have been acknowledged before it was synced.
  if (!all_durable)
    if (auto synced = sync_segments(log_); !synced.ok()) return log_.fail_unless_disk_full(synced.error());
  // Everything is removed: the active segment goes only when its successor exists (failures R17).
  if (start == log_.current_end() && log_.active_segment().facts.size > 0)
    if (auto rolled = writer_.roll(); !rolled.ok()) return log_.fail_unless_disk_full(rolled.error());
  auto state = log_.current_state();
  state.log_start = start;
  PESSOA_TRY(const auto freed, move_start(state));
  PESSOA_PROBE("records_removed_from_the_start");
  mutex_lock lock{log_.mutex};
  if (log_.epochs.remove_before(start)) log_.epochs_saved = false;
  return freed;
}

result<uint64_t> log_trimmer::evict_before(offset start, timestamp max_time) {
  PESSOA_CHECK(log_.begin_change());
  if (start <= log_.current_state().local_start()) return uint64_t{0};
  if (const auto end = log_.current_end(); start > end)
    return error{ec::invalid_argument, joined(log_.directory.log_name(), " cannot evict the records below ",
                                              start, ", it ends at ", end)};
  PESSOA_CHECK(sync_for_eviction());
  if (log_.active_segment().base() < start)
    if (auto rolled = writer_.roll(); !rolled) return log_.fail_unless_disk_full(rolled.error());
  auto state = log_.current_state();
  state.evict(start, max_time);
  return move_start(state);
}

// The producer snapshot needs durable frames, and the epoch file has to know all that is evicted.
result<void> log_trimmer::sync_for_eviction() {
  require_epoch_file(log_);
  if (auto synced = sync_segments(log_); !synced) return log_.fail_unless_disk_full(synced.error());
  {
    const mutex_lock lock{log_.mutex};
    if (!log_.epochs_saved)
      return error{ec::disk_full, log_.directory.log_name() + " has no space for its file 'epochs'"};
  }
  const auto removed = log_.directory.env().remove_file(log_.directory.path_of(stale_epochs_file));
  return removed ? removed : log_.fail(removed.error());
}

result<uint64_t> log_trimmer::move_start(const log_state& next) {
  const auto start = next.local_start();
  if (auto saved = writer_.save_producers_for_removal(start); !saved.ok())
    return log_.fail_unless_disk_full(saved.error());
  if (auto saved = save_markers_for_removal(start); !saved.ok())
    return log_.fail_unless_disk_full(saved.error());
  PESSOA_CHECK(log_.commit_state(next));
  exclusive_lock files{log_.files_mutex};
  auto freed = log_.remove_segments_below(start);
  if (!freed.ok()) return log_.fail(freed.error());
  return freed;
}

result<void> log_trimmer::save_markers_for_removal(offset start) {
  const auto segments = log_.current_segments();
  const auto state = log_.current_state();
  const auto count = segments.count_below(start);
  if (count == 0 || segments[count].base() <= state.transactions_from) return {};
  PESSOA_TRY(auto markers, log_.transactions.last_markers_below(segments, segments[count].base(), state));
  markers.expire(segments[count - 1].facts.last_append - log_.current_settings().producer_expiry_ms);
  return save_last_markers(log_.directory, markers);
}

// -- a new beginning ---

error log_trimmer::refusal_to_begin(offset at) const {
  return {ec::invalid_argument, joined(log_.directory.log_name(), " cannot begin anew at ", at,
                                       ", it ends at ", log_.current_end())};
}

result<void> log_trimmer::begin_anew(offset at, const producer_table& producers) {
  const auto end = log_.current_end();
  if (at < end) return refusal_to_begin(at);
  PESSOA_CHECK(remove_before(end));
  if (at == end) return {};
  const auto next = save_new_start(at, producers);
  if (!next) return undo_new_start(next.error());
  if (auto moved = move_to_empty_segment(*next, producers, {}); !moved.ok()) return log_.fail(moved.error());
  return {};
}

// The old records stay until the state names the new local start. An eviction up to their end would be simpler, but no
// object ends there.
result<void> log_trimmer::begin_evicted(offset at, const producer_table& producers,
                                        const evicted_records& evicted) {
  PESSOA_ASSERT(evicted.log_start < at, evicted.log_start, at);
  if (at <= log_.current_end()) return refusal_to_begin(at);
  PESSOA_CHECK(remove_before(evicted.log_start));
  PESSOA_CHECK(sync_for_eviction());
  // Then recovery has no frames to write again, which would shorten the epochs.
  if (log_.active_segment().facts.size > 0)
    if (auto rolled = writer_.roll(); !rolled) return log_.fail_unless_disk_full(rolled.error());
  epoch_lineage epochs;
  for (const auto& begun : evicted.lineage)
    epochs.note(begun.epoch, begun.start);
  auto state = log_.current_state();
  state.log_start = std::max(state.log_start, evicted.log_start);
  state.evict(at, evicted.max_time);
  const auto next = save_evicted_start(state, producers, epochs);
  if (!next) return undo_new_start(next.error());
  if (auto moved = move_to_empty_segment(*next, producers, std::move(epochs)); !moved)
    return log_.fail(moved.error());
  return {};
}

// The log may yet grow past the epochs and the snapshot that were written for the new start.
// After any other error than disk_full the new state may be in place, and needs them.
error log_trimmer::undo_new_start(const error& why) {
  if (why.code != ec::disk_full) return log_.fail(why);
  {
    const mutex_lock lock{log_.mutex};
    log_.epochs_saved = false;
  }
  auto dropped = log_.producers.drop_snapshots_above(log_.current_end());
  if (dropped) dropped = log_.directory.sync();
  return dropped ? why : log_.fail(dropped.error());
}

// Old epochs and producers could contradict the new records, so they are removed before the start moves.
// After a crash from then on, recovery finds a log that ends below its start, and finishes this.
result<log_state> log_trimmer::save_new_start(offset at, const producer_table& producers) {
  {
    const mutex_lock one_sync{log_.sync_mutex}; // a background sync would write the same temporary file
    {
      mutex_lock lock{log_.mutex};
      log_.epochs = {};
      log_.epochs_saved = false;
    }
    log_.producers.clear();
    PESSOA_CHECK(save_epochs_if_changed(log_));
  }
  PESSOA_CHECK(writer_.save_producers(true));
  auto state = log_.current_state();
  if (state.has_transactions() || !producers.transactions().is_blank()) {
    PESSOA_CHECK(save_last_markers(log_.directory, producers.transactions()));
    state.transactions_from = offset{0};
  }
  // Until the start has moved, recovery removes a snapshot that lies beyond the end of the log.
  if (producers.size() > 0) PESSOA_CHECK(log_.producers.save_snapshot_ahead(at, producers));
  state.log_start = at;
  PESSOA_CHECK(log_.directory.save_state(state));
  return state;
}

// Each file before the state suits the old log too: recovery drops the epochs and the snapshot that lie beyond its end.
result<log_state> log_trimmer::save_evicted_start(log_state next, const producer_table& producers,
                                                  const epoch_lineage& epochs) {
  if (log_.producers.size() > 0) PESSOA_CHECK(writer_.save_producers(true));
  PESSOA_CHECK(log_.directory.save_epochs(epochs));
  if (next.has_transactions() || !producers.transactions().is_blank()) {
    PESSOA_CHECK(save_last_markers(log_.directory, producers.transactions()));
    next.transactions_from = offset{0};
  }
  PESSOA_CHECK(log_.producers.save_snapshot_ahead(next.evicted_to, producers));
  PESSOA_CHECK(log_.directory.save_state(next));
  return next;
}

result<void> log_trimmer::move_to_empty_segment(const log_state& next, const producer_table& producers,
                                                epoch_lineage epochs) {
  const auto at = next.local_start();
  log_.producers.restore({at, producers, {at}});
  if (producers.size() > 0) log_.producers.set_durable_snapshot(at);
  mutex_lock one_sync{log_.sync_mutex};
  exclusive_lock files{log_.files_mutex};
  {
    mutex_lock lock{log_.mutex};
    log_.state = next;
    log_.epochs = std::move(epochs);
    log_.log_end = log_.durable_end = log_.synced_end = at;
  }
  PESSOA_CHECK(writer_.add_segment(at));
  writer_.reset_tail({});
  log_.record_extent();
  PESSOA_CHECK(log_.remove_segments_below(at));
  return {};
}

} // namespace pessoa::persistence
