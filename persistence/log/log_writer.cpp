#include "persistence/log/log_writer.hpp"

#include "persistence/log/log_extents.hpp"
#include "persistence/log/log_sync.hpp"
#include "schema/base/crc32c.hpp"
#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::persistence {

namespace {

constexpr uint8_t padding_zeros[frame_alignment] = {};
// Journalled frames follow to their segment's disk in pieces of this size. Otherwise a trim of the journal
// would write a hundred megabytes at once, and every commit would wait behind them.
constexpr uint64_t write_back_bytes = 256u << 10;

// The jitter follows from the segment's base offset, so that every replica closes it at the same record.
int64_t segment_age_max_ms(const log_settings& settings, const partition_key& key, offset base) {
  const auto jitter = std::min(settings.segment_jitter_ms, settings.segment_ms);
  if (jitter <= 0) return settings.segment_ms;
  const auto name = to_string(key) + '/' + std::to_string(base.value());
  return settings.segment_ms - static_cast<int64_t>(crc32c(as_bytes(name))) % jitter;
}

} // namespace

// -- append ---

result<void> log_writer::write(const std::vector<frame_input>& frames) {
  std::lock_guard writing{commit_mutex_};
  written_.clear();
  in_memory_ = false;
  PESSOA_CHECK(recovering_ ? log_.check_writable() : log_.begin_change());
  PESSOA_TRY(auto batches, check(frames));
  // Earlier frames that wait for room would keep this write from being undone.
  if (auto earlier = log_.active_segment().file->write_buffered(); !earlier)
    return log_.fail_unless_disk_full(earlier.error());
  PESSOA_CHECK(mark_if_compacted(batches));
  PESSOA_CHECK(mark_if_transactional(batches));
  const auto before = current_undo_point();
  auto written = write_and_roll(batches);
  if (written.ok()) return {};
  // A full disk is not a failure: the write is undone, and the log continues when there is space again.
  if (written.error().code == ec::disk_full && undo(before).ok()) {
    PESSOA_PROBE("write_undone");
    return written;
  }
  return log_.fail(written.error());
}

result<void> log_writer::write_without_roll(const std::vector<frame_input>& frames) {
  PESSOA_TRY(auto batches, check(frames));
  return write_frames(batches, log_.current_settings());
}

result<std::vector<log_writer::checked_batch>>
log_writer::check(const std::vector<frame_input>& frames) const {
  offset next;
  leader_epoch epoch;
  {
    mutex_lock lock{log_.mutex};
    next = log_.log_end;
    epoch = log_.epochs.last();
  }
  std::vector<checked_batch> batches;
  batches.reserve(frames.size());
  for (auto& frame : frames) {
    auto head = parse_batch_header(frame.batch);
    bool fits = head.ok() && head->size() == frame.batch.size()
                && frame.batch.size() <= framed_batch_bytes_max && head->base_offset == next
                && head->epoch >= epoch && head->epoch.value() >= 0 && head->last_offset_delta >= 0;
    if (!fits)
      return error{ec::internal,
                   log_.directory.log_name() + ": a batch at offset "
                       + (head.ok() ? std::to_string(head->base_offset.value()) : head.error().message)
                       + " was to be written where " + std::to_string(next.value()) + " comes next"};
    batches.push_back({&frame, *head});
    next = head->next_offset();
    epoch = head->epoch;
  }
  return batches;
}

// A follower copies what its leader has compacted.
result<void> log_writer::mark_if_compacted(std::span<const checked_batch> batches) {
  if (std::ranges::none_of(batches, &checked_batch::lacks_records)) return {};
  auto state = log_.current_state();
  state.compacted = true;
  return log_.commit_state(state);
}

result<void> log_writer::mark_if_transactional(std::span<const checked_batch> batches) {
  const auto first = std::ranges::find_if(batches, [](auto& batch) { return batch.head.transactional(); });
  if (first == batches.end()) return {};
  transactional_end_ = batches.back().head.next_offset();
  auto state = log_.current_state();
  state.transactions_from = std::min(state.transactions_from, first->head.base_offset);
  return log_.commit_state(state);
}

result<void> log_writer::write_and_roll(std::span<const checked_batch> batches) {
  const auto settings = log_.current_settings();
  while (!batches.empty()) {
    if (auto count = count_fitting(batches, settings); count == 0) {
      PESSOA_CHECK(roll());
    } else {
      PESSOA_CHECK(write_frames(batches.first(count), settings));
      batches = batches.subspan(count);
    }
  }
  return {};
}

// How many of the batches the active segment takes before it is too large or too old. An empty one takes at
// least one.
size_t log_writer::count_fitting(std::span<const checked_batch> batches, const log_settings& settings) const {
  const auto active = log_.active_segment();
  const auto age_max = segment_age_max_ms(settings, log_.directory.key(), active.base());
  auto size = active.facts.size;
  const auto first_append = size > 0 ? active.facts.first_append : batches[0].input->append_time;
  size_t count = 0;
  for (; count < batches.size(); ++count) {
    auto& input = *batches[count].input;
    auto frame_length = frame_length_of(input.batch.size());
    bool full = size + frame_length > static_cast<uint64_t>(settings.segment_bytes)
                || input.append_time - first_append >= age_max;
    if (full && size > 0) break;
    size += frame_length;
  }
  return count;
}

// The batches go from the caller's buffers to the kernel in one gathered write.
result<void> log_writer::write_frames(std::span<const checked_batch> batches, const log_settings& settings) {
  auto active = log_.active_segment();
  PESSOA_TRY(auto file, active.file->file());
  const auto pieces_before = written_.size();
  const auto views = encode(batches);
  std::vector<byte_view> parts;
  parts.reserve(written_.size() - pieces_before);
  for (const auto& piece : std::span{written_}.subspan(pieces_before))
    parts.push_back(piece.view());
  const auto position = active.facts.size;
  const bool syncs_later = settings.flush_messages > 1;
  const auto written =
      syncs_later ? file->write_at(position, parts) : write_with_write_back(*file, position, parts);
  PESSOA_CHECK(written);
  note_appended(active, views, settings);
  return {};
}

bool log_writer::write_to_memory(const std::vector<frame_input>& frames,
                                 const std::shared_ptr<write_behind>& budget) {
  const std::unique_lock writing{commit_mutex_, std::try_to_lock};
  if (!writing) return false;
  const auto settings = log_.current_settings();
  const auto batches = check(frames);
  if (!batches || !is_plain_append(*batches, settings)) return false;
  auto active = log_.active_segment();
  written_.clear();
  const auto views = encode(*batches);
  in_memory_ = active.file->buffer(active.facts.size, written_, budget);
  if (!in_memory_) {
    written_.clear();
    return false;
  }
  PESSOA_PROBE("frames_buffered");
  if (std::ranges::any_of(*batches, [](auto& batch) { return batch.head.transactional(); }))
    transactional_end_ = batches->back().head.next_offset();
  note_appended(active, views, settings);
  return true;
}

// Whether the batches need no other file than the active segment.
bool log_writer::is_plain_append(std::span<const checked_batch> batches, const log_settings& settings) const {
  const auto state = log_.current_state();
  if (batches.empty() || recovering_ || state.truncating || !log_.check_writable()) return false;
  const auto active = log_.active_segment();
  auto last_position = active.facts.size;
  for (const auto& batch : batches) {
    if (batch.lacks_records() && !state.compacted) return false;
    if (batch.head.transactional() && batch.head.base_offset < state.transactions_from) return false;
    if (&batch != &batches.back()) last_position += frame_length_of(batch.head.size());
  }
  if (active.facts.size == 0 || count_fitting(batches, settings) < batches.size()) return false;
  if (tail_.is_entry_due(last_position, settings) && !active.file->index().is_in_memory()) return false;
  return log_.producers.can_defer_snapshot(first_base(), batches.back().head.next_offset())
         || !log_.producers.snapshot_is_due(settings, log_.directory.key().index);
}

// The frame headers share one allocation.
std::vector<frame_view> log_writer::encode(std::span<const checked_batch> batches) {
  frame_header common;
  common.topic_hash = topic_hash(log_.directory.key().topic);
  common.partition = log_.directory.key().index;
  {
    mutex_lock lock{log_.mutex};
    common.durable_end = log_.durable_end;
    common.synced_end = log_.synced_end;
    common.generation = log_.state.generation;
  }
  const auto headers = std::make_shared<uint8_t[]>(batches.size() * frame_header_size);
  std::vector<frame_view> views(batches.size());
  auto previous_crc = tail_.last_crc.value_or(0);
  for (size_t i = 0; i < batches.size(); ++i) {
    auto& batch = batches[i].input->batch;
    views[i] = {common, batches[i].head};
    if (batches[i].head.control()) views[i].marker = read_marker(batch);
    auto& h = views[i].header;
    h.frame_length = static_cast<uint32_t>(frame_length_of(batch.size()));
    h.batch_length = static_cast<uint32_t>(batch.size());
    h.epoch = batches[i].head.epoch;
    h.base = batches[i].head.base_offset;
    h.append_time = batches[i].input->append_time;
    h.durable_end = std::max(h.durable_end, batches[i].input->durable_end);
    h.previous_crc = previous_crc;
    h.batch_crc = batches[i].head.crc;
    auto* at = headers.get() + i * frame_header_size;
    encode_frame_header(h, at);
    previous_crc = h.header_crc;
    written_.push_back(bytes{headers, {at, frame_header_size}});
    written_.push_back(batch);
    if (const auto padding = padding_of(batch.size()); padding > 0)
      written_.push_back(bytes{nullptr, {padding_zeros, padding}});
  }
  return views;
}

void log_writer::note_appended(segment_entry& active, std::span<const frame_view> views,
                               const log_settings& settings) {
  const auto position = active.facts.size;
  for (auto& view : views) {
    tail_.add_frame(active, view, active.facts.size, settings, !in_memory_);
    tail_.last_crc = view.header.header_crc;
  }
  log_.producers.apply(views);
  {
    mutex_lock lock{log_.mutex};
    log_.segments.active().facts = active.facts;
    log_.log_end = active.facts.end;
    for (auto& view : views)
      if (log_.epochs.note(view.header.epoch, view.header.base)) log_.epochs_saved = false;
  }
  // Recovery tolerates no sync beside it.
  if (settings.cache != nullptr && !recovering_)
    settings.cache->written(active.file, {position, active.facts.size}, active.facts.end, log_.background);
}

void log_writer::reset_tail(const segment_tail& tail) {
  tail_ = tail;
  written_.clear();
}

// -- undo ---

log_writer::undo_point log_writer::current_undo_point() const {
  mutex_lock lock{log_.mutex};
  return {log_.log_end, log_.segments.size(), log_.segments.active().facts, tail_, log_.epochs};
}

// Nothing of the write was acknowledged, journalled or recorded as durable.
result<void> log_writer::undo(const undo_point& before) {
  // A sync that ended later would record the undone frames as durable.
  const mutex_lock one_sync{log_.sync_mutex};
  exclusive_lock files{log_.files_mutex};
  const auto segments = log_.current_segments();
  auto& active = *segments[before.segment_count - 1].file;
  // The order matters: first the durability records (a roll syncs), then later segments, then the frames.
  // Otherwise recovery after a crash would report the undone frames as lost.
  if (auto* extents = log_.current_settings().extents) {
    const auto known = extents->find(log_.directory.key());
    if (known && known->end > before.log_end) PESSOA_CHECK(extents->forget(log_.directory.key()));
  }
  truncate_index(active.index(), before.log_end);
  offset synced_end;
  {
    mutex_lock lock{log_.mutex};
    synced_end = std::min(log_.synced_end, before.log_end);
  }
  active.index().set_durable_mark(synced_end);
  PESSOA_CHECK(log_.directory.sync_or_remove_index(active));
  for (auto last = segments.size() - 1; last >= before.segment_count; --last) {
    auto& undone = *segments[last].file;
    // After a power loss, an index without its segment, or a hole between segments, would look like a loss.
    undone.index().release();
    PESSOA_CHECK(log_.directory.env().remove_file(undone.index_path()));
    PESSOA_CHECK(log_.directory.sync());
    PESSOA_CHECK(undone.remove());
    mutex_lock lock{log_.mutex};
    log_.segments.keep_first(last);
  }
  // Recovery keeps such snapshots: the journal has the undone frames, and a snapshot may be the only record
  // of producers whose records were removed.
  if (!recovering_) PESSOA_CHECK(log_.producers.drop_snapshots_above(before.log_end));
  PESSOA_CHECK(log_.directory.sync());
  PESSOA_TRY(auto file, active.file());
  PESSOA_TRY(auto size, file->size());
  if (size > before.active.size) PESSOA_CHECK(wipe_and_cut(*file, before.active.size, size));
  // The producer will be told that nothing was stored, so no crash may bring the frames back.
  PESSOA_CHECK(file->sync());
  reset_tail(before.tail);
  {
    mutex_lock lock{log_.mutex};
    log_.segments.active().facts = before.active;
    log_.log_end = before.log_end;
    log_.durable_end = std::min(log_.durable_end, before.log_end);
    log_.synced_end = std::min(log_.synced_end, before.log_end);
    log_.epochs = before.epochs;
    log_.epochs_saved = false;
  }
  if (recovering_) return {};
  log_.record_extent();
  return reload_producers();
}

// -- roll ---

bool log_writer::is_segment_too_old(timestamp now) const {
  const auto active = log_.active_segment();
  return active.facts.size > 0
         && now - active.facts.first_append
                >= segment_age_max_ms(log_.current_settings(), log_.directory.key(), active.base());
}

result<void> log_writer::roll() {
  PESSOA_PROBE("segment_rolled");
  {
    mutex_lock lock{log_.mutex};
    if (log_.synced_end < log_.log_end) PESSOA_PROBE("roll_with_unsynced_data");
  }
  require_epoch_file(log_); // without it, the start of an older release would walk through all segments
  PESSOA_CHECK(sync_segments(log_));
  const auto sealed = log_.active_segment();
  sealed.file->index().add(end_entry_of(sealed.facts));
  sealed.file->index().sync();
  PESSOA_CHECK(save_transactions(sealed));
  PESSOA_CHECK(add_segment(sealed.facts.end));
  if (log_.current_state().has_transactions()) log_.producers.forget_aborted_below(sealed.facts.end);
  sealed.file->release();
  snapshot_producers_if_due();
  return {};
}

// During recovery the table may be ahead of the segment, and after an undone roll it lacks ranges: then the first reader
// rebuilds the file.
result<void> log_writer::save_transactions(const segment_entry& sealed) {
  if (log_.current_state().transactions_from >= sealed.facts.end) return {};
  auto table = log_.producers.transactions();
  if (recovering_ || table.aborted_from() > sealed.base()) return log_.transactions.remove(sealed.base());
  if (!table.aborted().empty() && table.aborted().front().marker < sealed.base())
    PESSOA_PROBE("earlier_aborts_left_out");
  table.forget_aborted_below(sealed.base()); // recovery may have begun this segment without a roll
  return log_.transactions.save(sealed, table);
}

result<void> log_writer::add_segment(offset base) {
  PESSOA_TRY(auto added, log_.directory.create_segment(base));
  tail_.begin_segment();
  mutex_lock lock{log_.mutex};
  log_.segments.push_back(std::move(added));
  return {};
}

// -- durability ---

result<offset> log_writer::sync() {
  PESSOA_CHECK(log_.check_writable());
  auto synced = sync_segments(log_);
  if (!synced.ok()) {
    if (synced.error().code != ec::disk_full) return log_.fail(synced.error());
    // Frames that the journal lacks can neither wait for room nor be taken back.
    if (const mutex_lock lock{log_.mutex}; log_.durable_end == log_.log_end) return synced;
    return log_.fail({ec::storage_failed, synced.error().message + "; make room, then restart the node"});
  }
  // Beside the next write it is left to that commit, and the answer does not wait.
  if (std::unique_lock idle{commit_mutex_, std::try_to_lock}) after_durable();
  return synced;
}

std::optional<offset> log_writer::end_without_sync() {
  std::lock_guard writing{commit_mutex_};
  mutex_lock lock{log_.mutex};
  if (log_.log_end.value() - log_.synced_end.value() >= log_.settings.flush_messages) return std::nullopt;
  if (transactional_end_ > log_.synced_end) return std::nullopt;
  written_.clear(); // no journal wants it
  return log_.log_end;
}

void log_writer::note_durable_in_journal(offset end) {
  {
    mutex_lock lock{log_.mutex};
    log_.durable_end = std::max(log_.durable_end, std::min(end, log_.log_end));
  }
  std::unique_lock idle{commit_mutex_, std::try_to_lock};
  if (!idle) return;
  for (auto& piece : written_)
    journalled_bytes_ += piece.size();
  if (journalled_bytes_ >= write_back_bytes) {
    journalled_bytes_ = 0;
    write_back_due_ = true;
  }
  written_.clear();
  // A snapshot that cannot be deferred waits for the next write, which is_plain_append() sends to the file.
  if (in_memory_ && !log_.producers.can_defer_snapshot(first_base(), log_.current_end())) return;
  snapshot_producers_if_due(timing::deferred);
}

void log_writer::after_durable() {
  written_.clear();
  snapshot_producers_if_due();
}

// -- producer snapshots ---

void log_writer::snapshot_producers_if_due(timing when) {
  const auto settings = log_.current_settings();
  if (recovering_ || !log_.producers.snapshot_is_due(settings, log_.directory.key().index)) return;
  // The size bounds the pause too, because the wall clock may stand still or go back.
  constexpr uint64_t intervals_per_pause_max = 64;
  const bool pauses =
      log_.active_segment().facts.last_append - snapshot_time_ < settings.producer_snapshot_pause_ms
      && log_.producers.lag().replay_bytes < intervals_per_pause_max * settings.producer_snapshot_bytes;
  if (settings.producer_snapshot_pause_ms > 0 && pauses) return;
  bool all_durable = false;
  {
    mutex_lock lock{log_.mutex};
    all_durable = log_.durable_end == log_.log_end;
  }
  // The table includes the next commit, if that is written already. Its own sync reports an error.
  if (all_durable || sync_segments(log_).ok()) snapshot_producers(when);
}

void log_writer::snapshot_producers(timing when) {
  snapshot_time_ = log_.active_segment().facts.last_append;
  log_.producers.expire(snapshot_time_, log_.current_settings());
  // A failed snapshot only makes the next start slower.
  const auto saved = when == timing::now ? save_producers(false)
                                         : log_.producers.defer_snapshot(first_base(), log_.current_end());
  if (!saved.ok()) return;
  if (when == timing::deferred) snapshot_due_ = true;
  PESSOA_PROBE("producers_saved");
  tail_.index_soon = true;
}

offset log_writer::first_base() const {
  const mutex_lock lock{log_.mutex};
  return log_.segments[0].base();
}

result<void> log_writer::save_producers(bool durable) {
  return log_.producers.save_snapshot(first_base(), log_.current_end(), durable);
}

result<void> log_writer::save_producers_for_removal(offset start) {
  offset first_base;
  {
    mutex_lock lock{log_.mutex};
    first_base = log_.segments[log_.segments.count_below(start)].base();
  }
  return log_.producers.needs_segments_below(first_base) ? save_producers(true) : result<void>{};
}

result<void> log_writer::reload_producers() {
  recovery_report report;
  auto replayed = replay_producers(log_.directory, log_.current_segments(), log_.current_state(),
                                   log_.current_end(), report);
  log_.fail_if_lost(report);
  if (!replayed.ok()) return replayed.error();
  log_.producers.restore(std::move(*replayed));
  return {};
}

// -- closing ---

result<void> log_writer::checkpoint() {
  require_epoch_file(log_);
  PESSOA_CHECK(sync());
  const auto active = log_.active_segment();
  active.file->index().sync();
  log_.producers.write_deferred_snapshot();
  if (log_.producers.lag().written_bytes > 0 || log_.producers.size() > 0)
    PESSOA_CHECK(save_producers(false));
  return log_.directory.save_checkpoint({.generation = log_.current_state().generation,
                                         .log_end = log_.current_end(),
                                         .active_base = active.base(),
                                         .active_size = active.facts.size,
                                         .last_crc = tail_.last_crc.value_or(0),
                                         .has_last_crc = tail_.last_crc.has_value(),
                                         .max_time = active.facts.max_time,
                                         .first_append = active.facts.first_append,
                                         .last_append = active.facts.last_append});
}

// Writes an index entry for the last frame and a producer snapshot, so that a start after a kill reads little
// of an idle log.
void log_writer::prepare_for_idle() {
  if (recovering_ || !log_.check_writable().ok()) return;
  const auto settings = log_.current_settings();
  const auto active = log_.active_segment();
  auto unindexed_bytes_max = static_cast<uint64_t>(settings.index_interval_bytes) / 16;
  if (tail_.unindexed && active.facts.size - tail_.last_indexed > unindexed_bytes_max) {
    active.file->index().add(*tail_.unindexed);
    tail_.last_indexed = tail_.unindexed->position;
    tail_.unindexed.reset();
  }
  if (log_.producers.lag().replay_bytes > settings.producer_snapshot_bytes / 16) snapshot_producers();
}

void log_writer::release_files() {
  // Records that are durable in the journal may not have reached the segment yet. If write-back fails after
  // the file was closed, no error is reported: a later sync would succeed, and the journal would drop the
  // only copy.
  bool unsynced;
  {
    mutex_lock lock{log_.mutex};
    unsynced = !log_.failure && log_.synced_end < log_.log_end;
  }
  if (unsynced)
    if (auto synced = sync_segments(log_); !synced.ok()) log_.fail_unless_disk_full(synced.error());
  prepare_for_idle();
  exclusive_lock files{log_.files_mutex};
  for (auto& entry : log_.current_segments()) {
    // A failed log is not synced, and its waiting frames would keep the file open and their memory taken.
    static_cast<void>(entry.file->write_buffered());
    entry.file->release();
  }
}

} // namespace pessoa::persistence
