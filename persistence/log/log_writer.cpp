// Appending, rolling, syncing. The bytes of a batch go from the caller's buffer to the kernel in one gathered
// write, with the headers of the whole call in one allocation between them.
#include "persistence/log/segmented_log.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/endian.hpp"
#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::persistence {

namespace {

constexpr uint8_t zeros[frame_alignment] = {};
// Journalled frames follow to their segment's disk in pieces of this size. Otherwise a trim of the journal
// would write a hundred megabytes at once, and every commit would wait behind them.
constexpr uint64_t write_back_bytes = 256u << 10;

} // namespace

struct segmented_log::undo_point {
  offset log_end;
  size_t segments;
  segment_facts facts;
  tail at;
  epoch_lineage epochs;
};

result<void> segmented_log::usable() const {
  std::lock_guard lock{facts_};
  if (!failed_) return {};
  return error{failed_->code == ec::corrupt_data ? ec::corrupt_data : ec::storage_failed, failed_->message};
}

error segmented_log::fail(error cause) {
  PESSOA_PROBE("log_failed");
  std::lock_guard lock{facts_};
  if (!failed_) failed_ = error{ec::storage_failed, named() + " takes no more writes: " + cause.message};
  return *failed_;
}

// -- append ---

result<std::vector<segmented_log::batch_to_write>>
segmented_log::check(const std::vector<frame_input>& frames) const {
  std::vector<batch_to_write> batches;
  batches.reserve(frames.size());
  offset next = log_end();
  leader_epoch epoch = last_epoch();
  for (auto& frame : frames) {
    auto head = parse_batch_header(frame.batch);
    bool fits = head.ok() && head->size() == frame.batch.size()
                && frame.batch.size() <= framed_batch_bytes_max && head->base_offset == next
                && head->epoch >= epoch && head->epoch.value() >= 0 && head->last_offset_delta >= 0;
    if (!fits)
      return error{ec::internal,
                   named() + ": a batch at offset "
                       + (head.ok() ? std::to_string(head->base_offset.value()) : head.error().message)
                       + " was to be written where " + std::to_string(next.value()) + " comes next"};
    batches.push_back({&frame, *head});
    next = head->next_offset();
    epoch = head->epoch;
  }
  return batches;
}

result<void> segmented_log::write(const std::vector<frame_input>& frames) {
  written_.clear();
  return append(frames);
}

result<void> segmented_log::append(const std::vector<frame_input>& frames) {
  PESSOA_CHECK(usable());
  PESSOA_TRY(auto batches, check(frames));
  PESSOA_CHECK(note_missing_records(batches));
  undo_point before{log_end_, runs_.size(), runs_.back().facts, tail_, epochs_};
  auto failing = [&](error cause) -> error {
    // A full disk is not a failure: the write is undone, and the log continues when there is space again.
    if (cause.code == ec::disk_full && undo(before).ok()) {
      PESSOA_PROBE("write_undone");
      return cause;
    }
    return fail(std::move(cause));
  };
  std::span<batch_to_write> rest{batches};
  while (!rest.empty()) {
    if (must_roll(frame_length_of(rest[0].input->batch.size()), rest[0].input->append_time))
      if (auto rolled = roll(); !rolled.ok()) return failing(rolled.error());
    // Writes the frames that fit into this segment, in one write.
    auto& facts = runs_.back().facts;
    auto bytes = facts.size;
    auto first = facts.size > 0 ? facts.first_append : rest[0].input->append_time;
    const auto age_max = segment_age_max_ms();
    size_t count = 0;
    for (; count < rest.size(); ++count) {
      auto frame = frame_length_of(rest[count].input->batch.size());
      bool full = bytes + frame > static_cast<uint64_t>(settings_.segment_bytes)
                  || rest[count].input->append_time - first >= age_max;
      if (full && count > 0) break;
      bytes += frame;
    }
    if (auto written = write_frames(rest.first(count)); !written.ok()) return failing(written.error());
    rest = rest.subspan(count);
  }
  return {};
}

result<void> segmented_log::write_frames(std::span<batch_to_write> batches) {
  auto& active = runs_.back();
  PESSOA_TRY(auto file, active.file->file());
  auto headers = std::make_shared<std::vector<uint8_t>>(batches.size() * frame_header_size);
  std::vector<byte_view> parts;
  parts.reserve(batches.size() * 3);
  std::vector<frame_view> views(batches.size());
  auto previous_crc = tail_.last_crc.value_or(0);
  for (size_t i = 0; i < batches.size(); ++i) {
    auto& batch = batches[i].input->batch;
    auto& h = views[i].header;
    views[i].batch = batches[i].head;
    h.frame_length = static_cast<uint32_t>(frame_length_of(batch.size()));
    h.batch_length = static_cast<uint32_t>(batch.size());
    h.topic_hash = topic_hash(key_.topic);
    h.partition = key_.index;
    h.epoch = batches[i].head.epoch;
    h.base = batches[i].head.base_offset;
    h.append_time = batches[i].input->append_time;
    {
      std::lock_guard lock{facts_};
      h.durable_end = std::max(durable_end_, batches[i].input->durable_end);
      h.synced_end = synced_end_;
    }
    h.generation = state_.generation;
    h.previous_crc = previous_crc;
    h.batch_crc = batches[i].head.crc;
    auto* at = headers->data() + i * frame_header_size;
    encode_frame_header(h, at);
    previous_crc = h.header_crc;
    bytes header{headers, {at, frame_header_size}};
    bytes padding{nullptr, {zeros, padding_of(batch.size())}};
    for (auto& piece : {header, batch, padding}) {
      if (piece.empty()) continue;
      parts.push_back(piece.view());
      written_.push_back(piece);
    }
  }
  auto position = active.facts.size;
  PESSOA_CHECK(file->write_at(position, parts));
  for (auto& view : views) {
    note_frame(active, view, position);
    position += view.header.frame_length;
    note_replay(view.header);
    std::lock_guard lock{facts_};
    if (epochs_.note(view.header.epoch, view.header.base)) epochs_saved_ = false;
    producers_.apply(view.batch, view.header.append_time);
    log_end_ = view.next_offset();
  }
  tail_.last_crc = previous_crc;
  return {};
}

// Undoes an append. Nothing of it was acknowledged, journalled or recorded as durable.
result<void> segmented_log::undo(const undo_point& before) {
  std::unique_lock lock{shape_};
  // The order matters: first the durability records (a roll syncs), then later segments, then the frames.
  // Otherwise recovery after a crash would report the undone frames as lost.
  auto& active = runs_[before.segments - 1];
  auto& index = active.file->index();
  auto entries = index.entries();
  size_t kept = 0;
  while (kept < entries.size() && entries[kept].at < before.log_end)
    ++kept;
  index.keep(kept);
  index.set_durable_mark(std::min(synced_end_, before.log_end));
  index.sync();
  if (!index.usable()) PESSOA_CHECK(env_.remove_file(active.file->index_path()));
  while (runs_.size() > before.segments) {
    PESSOA_CHECK(runs_.back().file->remove());
    std::lock_guard facts{facts_};
    runs_.pop_back();
  }
  // Recovery keeps such snapshots: the journal has the undone frames, and a snapshot may be the only record
  // of producers whose records were removed.
  if (producers_loaded_) PESSOA_CHECK(drop_snapshots_above(before.log_end));
  PESSOA_CHECK(env_.sync_directory(directory_));
  PESSOA_TRY(auto file, active.file->file());
  PESSOA_TRY(auto size, file->size());
  if (size > before.facts.size) PESSOA_CHECK(wipe_and_cut(*file, before.facts.size, size));
  // The producer will be told that nothing was stored, so no crash may bring the frames back.
  PESSOA_CHECK(file->sync());
  tail_ = before.at;
  written_.clear();
  {
    std::lock_guard facts{facts_};
    active.facts = before.facts;
    log_end_ = before.log_end;
    durable_end_ = std::min(durable_end_, log_end_);
    synced_end_ = std::min(synced_end_, log_end_);
    epochs_ = before.epochs;
    epochs_saved_ = false;
  }
  if (!producers_loaded_) return {};
  recovery_report ignored;
  return load_producers(log_end_, ignored);
}

// -- roll ---

bool segmented_log::must_roll(size_t frame_bytes, timestamp append_time) const {
  auto& facts = runs_.back().facts;
  if (facts.size == 0) return false;
  return facts.size + frame_bytes > static_cast<uint64_t>(settings_.segment_bytes)
         || append_time - facts.first_append >= segment_age_max_ms();
}

// The jitter follows from the segment's place, so that every replica closes it at the same record.
int64_t segmented_log::segment_age_max_ms() const {
  const auto jitter = std::min(settings_.segment_jitter_ms, settings_.segment_ms);
  if (jitter <= 0) return settings_.segment_ms;
  const auto place = to_string(key_) + '/' + std::to_string(runs_.back().file->base().value());
  return settings_.segment_ms - static_cast<int64_t>(crc32c(as_bytes(place))) % jitter;
}

result<void> segmented_log::roll() {
  PESSOA_PROBE("segment_rolled");
  {
    std::lock_guard lock{facts_};
    if (synced_end_ < log_end_) PESSOA_PROBE("roll_with_unsynced_data");
  }
  PESSOA_TRY([[maybe_unused]] auto synced, sync_segments());
  auto& sealed = runs_.back();
  auto& facts = sealed.facts;
  sealed.file->index().add({facts.end, facts.size, facts.max_time, facts.last_append, index_kind::end});
  sealed.file->index().sync();
  PESSOA_CHECK(add_segment(facts.end));
  runs_[runs_.size() - 2].file->release();
  snapshot_producers_if_due();
  return {};
}

result<void> segmented_log::add_segment(offset base) {
  auto file = std::make_shared<segment>(env_, directory_, key_, base);
  auto made = file->create();
  if (made.ok()) made = env_.sync_directory(directory_);
  if (!made.ok()) {
    if (made.error().code == ec::disk_full)
      PESSOA_CHECK(file->remove()); // its name must be free for the next try
    return made;
  }
  tail_.last.reset();
  tail_.last_indexed = 0;
  std::lock_guard lock{facts_};
  runs_.push_back({std::move(file), {0, base, no_timestamp, no_timestamp, no_timestamp}});
  return {};
}

// -- sync ---

result<offset> segmented_log::sync() {
  PESSOA_CHECK(usable());
  auto synced = sync_segments();
  written_.clear();
  if (!synced.ok()) return fail(synced.error());
  snapshot_producers_if_due();
  return synced;
}

duration segmented_log::unsynced_max() const {
  constexpr int64_t hour_ms = 3600 * 1000;
  std::lock_guard lock{facts_};
  if (settings_.flush_messages <= 1) return duration{0};
  return std::chrono::milliseconds{std::min(settings_.flush_ms, hour_ms)};
}

std::optional<offset> segmented_log::end_without_sync() {
  if (unsynced_max() == duration{0}) return std::nullopt;
  std::lock_guard lock{facts_};
  if (log_end_.value() - synced_end_.value() >= settings_.flush_messages) return std::nullopt;
  written_.clear(); // no journal wants it
  return log_end_;
}

// Runs beside the writer. Covers everything written before it begins.
result<offset> segmented_log::sync_segments() {
  std::lock_guard one{sync_};
  std::shared_ptr<segment> active;
  offset target;
  uint32_t generation;
  {
    std::lock_guard lock{facts_};
    if (failed_) return *failed_;
    if (synced_end_ == log_end_ && epochs_saved_) return synced_end_;
    active = runs_.back().file;
    target = log_end_;
    generation = state_.generation;
  }
  PESSOA_CHECK(save_epochs_if_new());
  // Idle logs are synced before the journal is trimmed, and nothing else would close their files again.
  const bool idle = !active->is_open();
  PESSOA_TRY(auto file, active->file());
  if (auto synced = file->sync(); !synced.ok()) {
    PESSOA_PROBE("sync_failed");
    // A sync that finds no space fails like any other: the kernel drops the pages, and the next sync succeeds without them. The
    // code disk_full would let the log go on, as after a write that did not fit.
    return error{ec::storage_failed, synced.error().message};
  }
  {
    std::lock_guard lock{facts_};
    if (generation != state_.generation) return synced_end_; // truncated meanwhile: the rest was synced
    synced_end_ = std::max(synced_end_, target);
    durable_end_ = std::max(durable_end_, synced_end_);
  }
  active->index().flush();
  active->index().set_durable_mark(target);
  file.reset(); // so that closing it sees whether it is in use
  if (idle) active->release();
  return target;
}

result<void> segmented_log::save_epochs_if_new() {
  epoch_lineage saved;
  {
    std::lock_guard lock{facts_};
    if (epochs_saved_) return {};
    saved = epochs_;
  }
  PESSOA_CHECK(replace_file(env_, directory_ + "/epochs", saved.encode()));
  std::lock_guard lock{facts_};
  epochs_saved_ = epochs_ == saved;
  return {};
}

void segmented_log::note_durable_in_journal(offset end) {
  for (auto& piece : written_)
    journalled_bytes_ += piece.size();
  if (journalled_bytes_ >= write_back_bytes) {
    journalled_bytes_ = 0;
    if (auto file = runs_.back().file->file()) (*file)->start_write_back();
  }
  written_.clear();
  {
    std::lock_guard lock{facts_};
    durable_end_ = std::max(durable_end_, std::min(end, log_end_));
  }
  snapshot_producers_if_due();
}

std::vector<bytes> segmented_log::last_written_frames() const { return written_; }

class segmented_log::background final : public segment_sync {
public:
  explicit background(segmented_log& log) : log_(&log) {}

  result<offset> sync() override {
    std::lock_guard lock{gate_};
    if (!log_) return gone();
    auto synced = log_->sync_segments();
    if (!synced.ok()) return log_->fail(synced.error());
    return synced;
  }
  result<offset> synced_end() override {
    std::lock_guard lock{gate_};
    if (!log_) return gone();
    std::lock_guard facts{log_->facts_};
    if (log_->failed_) return *log_->failed_;
    return log_->synced_end_;
  }
  void leave() {
    std::lock_guard lock{gate_};
    log_ = nullptr;
  }

private:
  static error gone() { return {ec::not_found, "the log was closed while it leaned on the journal"}; }
  std::mutex gate_;
  segmented_log* log_;
};

std::shared_ptr<segment_sync> segmented_log::background_sync() { return background_; }

segmented_log::segmented_log(storage_env& env, std::string directory, partition_key key,
                             log_settings settings)
    : env_(env), directory_(std::move(directory)), key_(key), snapshots_(env, directory_),
      settings_(settings), background_(std::make_shared<background>(*this)) {}

segmented_log::~segmented_log() { background_->leave(); }

} // namespace pessoa::persistence
