// Durability as a service of the data directory, shared by all its partitions (docs/internals/protocols/durability.md).
//
// All waiting requests are taken together as one *round*. With much data for each log, the round writes and syncs
// their segments. Otherwise it writes the segments without sync, puts the same frames into one journal, syncs
// that once, and lets the segments follow in the background; then the journal is trimmed. So a thousand
// partitions with little traffic cost one sync.
//
// Up to two rounds are in flight: while a large one is synced, the next is written, if it is large too. So a caller may have
// two commits of a log in flight. They are written in order; the second always syncs the segment, which covers the first,
// and fails if the first was refused or its sync has failed. Their answers may come in either order.
//
// Writers that a round has just answered are likely to write again. So a small round that follows at once waits for as many
// batches as were on their way, for a part of the last round's duration. A writer that sends one batch at a time never waits.
//
// With an async_writer, the logs of a round that uses the journal keep its frames in memory (log/write_behind.hpp). A small round then
// needs no blocking call, so it runs on the writer's thread, unless it waits for further batches.
//
// `done` runs on a storage thread or the writer's, exactly once per request, or is
// destroyed unrun when the service dies first. A commit that `done` requests goes with the next round.
#pragma once

#include "persistence/log/partition_log.hpp"
#include "schema/seams/clock.hpp"
#include "schema/seams/thread_pool.hpp"

#include <functional>
#include <map>
#include <utility>

namespace pessoa::persistence {

class async_writer;

struct commit_outcome {
  // Of a log that may be acknowledged before it is synced: what was written. The actors see to its sync.
  result<offset> durable_end;
  uint64_t generation; // of the log when the frames were written
};

struct commit_settings {
  // The journal is used in rounds of at least so many dirty logs, with at most so many bytes for each and three times that for
  // the round: more bytes cost more when they are written twice than the syncs they save (docs/reference/performance.md).
  size_t journal_from_logs = 4;
  uint64_t journal_bytes_per_log_max = 32u << 10;
  // Smaller rounds do not overlap: more rounds would cost them more than the waiting does.
  uint64_t overlap_bytes_min = 256u << 10;
  // A backlog is answered as it is written, so that it does not look like a disk that hangs.
  size_t round_logs_max = 2048;
  uint64_t journal_bytes_max = 256u << 20; // beyond it, segments are synced until it can be trimmed
  uint64_t reserve_bytes = 64u << 20;      // free space below which writes are refused with ec::disk_full
  // Null: every round runs on the pool, and writes its segments at once. It must be closed before the service is destroyed.
  async_writer* writer = nullptr;
  bool always_measures_space = false; // also on the writer's thread, where the question could block
  // Frames stay in memory for so long at most, and up to so many bytes for all logs.
  duration write_behind_delay = std::chrono::seconds{1};
  uint64_t write_behind_bytes_max = 32U << 20;
  // Optional. At the start, if the journal ends with a record that does not verify: which one. It is torn, or damaged.
  std::function<void(const std::string&)> on_dropped_commit = nullptr;
};

struct commit_counters { // cumulative; for /metrics and the benches
  uint64_t rounds = 0, requests = 0, frames = 0, bytes = 0;
  uint64_t segment_syncs = 0, journal_syncs = 0, journal_bytes = 0;
  uint64_t async_rounds = 0; // whose journal was written with io_uring
  uint64_t refused_disk_full = 0, failures = 0;
  uint64_t queued_bytes = 0;                   // now
  std::vector<uint64_t> sync_micros_histogram; // bucket i counts syncs below 2^i microseconds
  std::vector<uint64_t> write_micros_histogram;
};

struct disk_condition {
  duration oldest_write{0};         // how long the oldest unfinished round or probe has taken
  bool has_backlog = false;         // the last round could not take all logs that waited
  std::optional<error> journal_off; // until the next start, every round syncs its segments
};

class commit_service {
public:
  // Opens the journal in `directory` and reads what an unclean stop left there. Blocking.
  static result<std::unique_ptr<commit_service>> open(storage_env& env, std::string directory,
                                                      thread_pool& pool, const clock& time,
                                                      commit_settings settings);
  // Waits for the running round; drops what waits.
  virtual ~commit_service() = default;

  // Set if the journal of the last run has lost records, and it is unknown of which logs. Every log then reports a loss ...
  [[nodiscard]] virtual std::optional<std::string> unattributed_loss() { return std::nullopt; }
  // ... unless the caller takes care of it (lost_journal.hpp).
  virtual void accept_loss() {}
  // Frames that the journal holds for a log, for partition_log::open. Each log may take them once ...
  virtual journal_frames recovered(const partition_key& key) = 0;
  // ... and once more after this: it could not be opened with them, and will be tried again.
  virtual void recovered_in_vain(const partition_key& key) = 0;
  // The logs whose frames nobody has taken.
  [[nodiscard]] virtual std::vector<partition_key> unclaimed() { return {}; }
  // Every log that will come back has taken its frames and synced them: the old journal can go. Blocking.
  virtual result<void> recovery_complete() = 0;

  // Writes and syncs `frames` to `log`. Never blocks. The shared pointer is the loan: it is let go of before
  // `done` runs.
  void commit(std::shared_ptr<partition_log> log, std::vector<frame_input> frames,
              std::function<void(commit_outcome)> done) {
    commit_in_steps(std::move(log), std::move(frames), {}, std::move(done));
  }
  // Likewise. While a sync is still to come, `written` gets the end of the frames, as `done` is run. A full disk can no
  // longer undo them then: they become durable, or the log fails. It runs before `done`.
  virtual void commit_in_steps(std::shared_ptr<partition_log> log, std::vector<frame_input> frames,
                               std::function<void(offset)> written,
                               std::function<void(commit_outcome)> done) = 0;
  // Adds `frames` to the newest commit of `log` if no round has taken that yet; its outcome then covers them. False: nothing
  // was added. Never blocks.
  virtual bool extend(const partition_log& /*log*/, const std::vector<frame_input>& /*frames*/) {
    return false;
  }
  // The commits that this thread requests during `requests` go into the same round.
  virtual void together(const std::function<void()>& requests) { requests(); }
  // Syncs every segment that leans on the journal, and trims it: before a clean stop. Blocking.
  virtual result<void> flush() = 0;
  // A purge removes every byte that the journal has now, spares included, while rounds go on. Blocking.
  virtual void begin_purge() {}
  // Syncs one log or removes one file. False: the purge is complete. After an error it may be called again. Blocking.
  virtual result<bool> purge_step() { return false; }
  // A log is about to be closed or deleted: its segments no longer lean on the journal when this returns.
  // Blocking.
  virtual result<void> detach(partition_log& log) = 0;
  // Likewise, for a log that is about to be deleted: also on a disk that has no room for its frames.
  virtual result<void> discard(partition_log& log) { return detach(log); }

  [[nodiscard]] virtual commit_counters counters() const = 0;
  // The refusal that is in force while the disk is below the reserve; nullopt when writes are taken.
  [[nodiscard]] virtual std::optional<error> refusing() const = 0;
  // Free space as it was last measured, at each round on the pool and by look_at_space(); nullopt while it is unknown.
  // While commits go on, it is about a second old at most. Never blocks.
  [[nodiscard]] virtual std::optional<space_info> space() const = 0;
  // Measures free space soon, on the pool; for times without commits. Never blocks.
  virtual void look_at_space() const = 0;
  // Never blocks.
  [[nodiscard]] virtual disk_condition condition() const { return {}; }
  // Unless a round has begun since the last call, soon writes and syncs a few bytes, so that condition() shows a hung disk.
  virtual void probe_disk() {}
};

} // namespace pessoa::persistence
