// Appends frames to the active segment of a log, rolls it, and writes the snapshots and the checkpoint that
// shorten the next start. One caller at a time, but sync() and note_durable_in_journal() may run beside write().
// Everything but write_to_memory() blocks.
#pragma once

#include "persistence/log/segment_tail.hpp"
#include "persistence/log/shared_log.hpp"

#include <atomic>

namespace pessoa::persistence {

class log_writer {
public:
  explicit log_writer(shared_log& log) : log_(log) {}

  // -- as in partition_log ---
  result<void> write(const std::vector<frame_input>& frames);
  bool write_to_memory(const std::vector<frame_input>& frames, const std::shared_ptr<write_behind>& budget);
  result<offset> sync();
  std::optional<offset> end_without_sync();
  void note_durable_in_journal(offset end);
  [[nodiscard]] const std::vector<bytes>& last_written_frames() const { return written_; }
  // Whether the journalled commits have left these to another thread since the last call.
  bool take_due_write_back() { return write_back_due_.exchange(false); }
  bool take_due_snapshot() { return snapshot_due_.exchange(false); }
  result<void> checkpoint();
  void release_files();

  // Of the active segment. Any thread; never blocks on I/O.
  [[nodiscard]] bool is_segment_too_old(timestamp now) const;

  // -- for repair and trimming, which handle a failure themselves ---
  // Continues at another end of the active segment, and forgets the frames of the last write.
  void reset_tail(const segment_tail& tail);
  void forget_written_frames() { written_.clear(); }
  // Until this call, no producer snapshot is written or removed unasked: one may cover frames that recovery
  // has yet to append.
  void end_recovery() { recovering_ = false; }
  // Writes to the active segment whatever its size and age.
  result<void> write_without_roll(const std::vector<frame_input>& frames);
  // Syncs and seals the active segment, and begins the next.
  result<void> roll();
  result<void> add_segment(offset base);

  // The snapshot functions require that all that was written is durable.
  result<void> save_producers(bool durable);
  // Before the segments below `start` are removed.
  result<void> save_producers_for_removal(offset start);
  // After the end of the log was removed: the table does not know earlier batches, so it cannot be truncated.
  result<void> reload_producers();

private:
  struct checked_batch {
    const frame_input* input;
    batch_header head;

    [[nodiscard]] bool lacks_records() const { return head.record_count <= head.last_offset_delta; }
  };
  struct undo_point { // the log before a write
    offset log_end;
    size_t segment_count;
    segment_facts active;
    segment_tail tail;
    epoch_lineage epochs;
  };

  result<std::vector<checked_batch>> check(const std::vector<frame_input>& frames) const;
  result<void> mark_if_compacted(std::span<const checked_batch> batches);
  result<void> mark_if_transactional(std::span<const checked_batch> batches);
  result<void> save_transactions(const segment_entry& sealed);
  result<void> write_and_roll(std::span<const checked_batch> batches);
  [[nodiscard]] size_t count_fitting(std::span<const checked_batch> batches,
                                     const log_settings& settings) const;
  result<void> write_frames(std::span<const checked_batch> batches, const log_settings& settings);
  [[nodiscard]] bool is_plain_append(std::span<const checked_batch> batches,
                                     const log_settings& settings) const;
  // Appends the pieces of the frames to `written_`.
  std::vector<frame_view> encode(std::span<const checked_batch> batches);
  void note_appended(segment_entry& active, std::span<const frame_view> views, const log_settings& settings);
  [[nodiscard]] undo_point current_undo_point() const;
  result<void> undo(const undo_point& before);
  void after_durable();
  enum class timing : uint8_t { now, deferred };
  void snapshot_producers_if_due(timing when = timing::now);
  void snapshot_producers(timing when = timing::now);
  [[nodiscard]] offset first_base() const;
  void prepare_for_idle();

  shared_log& log_;
  // Held by a write, and by what follows a sync. Taken before the locks of the log.
  std::mutex commit_mutex_;
  segment_tail tail_;
  std::vector<bytes> written_;    // of the last write, until it is durable
  bool in_memory_ = false;        // the last write went there, so what follows it must not block
  uint64_t journalled_bytes_ = 0; // since the last write-back began
  offset transactional_end_{0};   // never acknowledged without a sync
  timestamp snapshot_time_{0};    // the append time of the last producer snapshot
  std::atomic<bool> write_back_due_{false}, snapshot_due_{false};
  bool recovering_ = true;
};

} // namespace pessoa::persistence
