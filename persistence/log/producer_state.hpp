// The producer table of a log as of its last written batch, and the decision when to write a snapshot of it:
// when a start would have to read much, and before segments are removed.
//
// The functions that only read the table may be called by any thread. Everything else belongs to the log's writer.
#pragma once

#include "persistence/log/producer_replay.hpp"
#include "persistence/log/producer_snapshots.hpp"
#include "schema/base/mutex.hpp"

namespace pessoa::persistence {

class producer_state {
public:
  explicit producer_state(const log_directory& directory) : snapshots_(directory.env(), directory.path()) {}

  [[nodiscard]] producer_table table() const;
  [[nodiscard]] size_t size() const; // in entries of about 200 bytes
  [[nodiscard]] const snapshot_lag& lag() const { return lag_; }
  // Appends the ranges in memory that overlap [from, end). Returns the offset from which memory has all markers' ranges.
  offset find_aborted(offset from, offset end, std::vector<aborted_range>& out) const;
  [[nodiscard]] transaction_table transactions() const;
  [[nodiscard]] std::optional<offset> oldest_open() const;

  // -- the table ---
  void restore(replayed_producers replayed);
  void apply(std::span<const frame_view> written);
  void expire(timestamp now, const log_settings& settings);
  void clear();
  void set_transactions(transaction_table table);
  void forget_aborted_below(offset end);

  // -- snapshots ---
  // Recovery has synced the snapshot at `end`.
  void set_durable_snapshot(offset end) { durable_snapshot_end_ = end; }
  [[nodiscard]] bool snapshot_is_due(const log_settings& settings, partition_id partition) const;
  // Whether a durable snapshot must be written before the segments below `first_base` are removed.
  [[nodiscard]] bool needs_segments_below(offset first_base) const;
  // Writes the snapshot of a log with the segments [first_base, log_end). Blocking. Requires: all that was
  // written is durable.
  result<void> save_snapshot(offset first_base, offset log_end, bool durable);
  // As save_snapshot() without `durable`, but usually leaves the file to write_deferred_snapshot().
  result<void> defer_snapshot(offset first_base, offset log_end);
  // Whether defer_snapshot() would leave it.
  [[nodiscard]] bool can_defer_snapshot(offset first_base, offset log_end) const;
  // Any thread; blocking. Every other change of the snapshots calls it first, so that they keep their order.
  void write_deferred_snapshot();
  // Writes a durable snapshot for an offset at which the log is about to begin anew. Blocking.
  result<void> save_snapshot_ahead(offset at, const producer_table& table);
  // Blocking. Durable after a sync of the directory.
  result<void> drop_snapshots_above(offset end);

private:
  [[nodiscard]] std::vector<uint8_t> encode() const;
  [[nodiscard]] bool needs_durable_snapshot(offset first_base) const;

  mutable checked_mutex mutex_; // never held over I/O
  producer_table table_ PESSOA_GUARDED_BY(mutex_);

  struct deferred_snapshot {
    offset end, kept;
    std::vector<uint8_t> table;
  };
  checked_mutex writing_mutex_ PESSOA_ACQUIRED_BEFORE(deferred_mutex_); // held while it is written
  checked_mutex deferred_mutex_;                                        // never held over I/O
  std::optional<deferred_snapshot> deferred_ PESSOA_GUARDED_BY(deferred_mutex_);

  producer_snapshots snapshots_;
  snapshot_lag lag_;
  offset durable_snapshot_end_{0}; // of the newest snapshot that this process has synced
};

} // namespace pessoa::persistence
