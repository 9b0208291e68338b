// The state of each idempotent producer of a partition: its epoch and its last five batches (Kafka's
// ProducerStateEntry). (producer, epoch, sequence) maps to one offset for ever (failures T16).
//
// A value: the log object keeps one that follows what was written, the leader keeps one that runs ahead with what it
// decided. Lookup and admission rules are in protocol/partition; here is only the memory and how batches enter it.
#pragma once

#include "schema/batch/record_batch.hpp"
#include "schema/records/transaction_table.hpp"

#include <array>
#include <map>
#include <utility>
#include <vector>

namespace pessoa {

struct producer_batch {
  int32_t first_sequence = 0;
  int32_t last_sequence = 0;
  offset first_offset{0};
  offset last_offset{0};
  timestamp time = no_timestamp; // append time as answered: log-append time, or -1
  uint32_t fingerprint = 0;      // of a batch in an open transaction; 0: unknown

  friend bool operator==(const producer_batch&, const producer_batch&) = default;
};

// Tells batches with equal sequences apart: the checksum without the header's timestamps, which the leader may
// overwrite and which KafkaJS sets anew for each retry.
uint32_t batch_fingerprint(const batch_header& header);

struct producer_entry {
  static constexpr size_t batches_max = 5;

  producer_epoch epoch{-1};
  std::array<producer_batch, batches_max> batches{}; // oldest first
  uint8_t count = 0;
  timestamp last_used = no_timestamp; // wall time of the last append, for expiry

  [[nodiscard]] const producer_batch& newest() const; // Requires: count > 0
  friend bool operator==(const producer_entry&, const producer_entry&) = default;
};

// How long an idle producer is remembered. A jump of the wall clock looks like a long idle time (failures
// N4), so the time between the last uses of two successive producers counts as at most `gap_max_ms`: a
// producer that repeats a batch in doubt must be known after a jump. So a few of the oldest may outlive
// `age_ms`, at most age_ms / gap_max_ms of them. All at least 0.
struct producer_expiry {
  int64_t age_ms;
  int64_t gap_max_ms;
  // How long the table was unused by the monotonic clock: this much counts in any case.
  int64_t unused_ms = 0;

  // Sixteen jumps make an age.
  static producer_expiry after(int64_t age_ms, int64_t unused_ms = 0) {
    return {age_ms, age_ms / 16, unused_ms};
  }
};

class producer_table {
public:
  // Longer than clients repeat a batch.
  static constexpr int64_t recent_ms = 15LL * 60 * 1000;

  // Notes an appended batch. No-op for batches without a producer, and for batches at or below the newest one noted of
  // that producer: a log may be replayed into a snapshot from before the snapshot's end. A new epoch forgets the batches
  // of the old one. `now` is the append's wall time. A control batch counts only with its `marker`.
  void apply(const batch_header& header, timestamp now, const std::optional<transaction_marker>& marker = {});
  [[nodiscard]] const producer_entry* find(producer_id id) const;
  // Forgets producers that are too old at `now`, and beyond `producers_max` the longest unused, but none that was used within
  // `recent_ms`. Returns how many.
  size_t expire(timestamp now, producer_expiry limits, size_t producers_max);
  // Forgets the longest unused beyond `producers_max`, however recent.
  size_t crop(size_t producers_max);
  // Forgets batches at or above `end`: the log was truncated there. A producer of which nothing is left is forgotten.
  // Returns whether this is still what a replay of the log up to `end` would give; if not (older batches, pushed out by
  // those that are now gone, lie below `end`), the caller rebuilds the table from a snapshot and the log.
  bool truncate(offset end);
  // The batches that begin below `start`, without the transaction table: for a log that begins there.
  [[nodiscard]] producer_table below(offset start) const;

  [[nodiscard]] size_t size() const { return entries_.size(); }
  [[nodiscard]] const std::map<producer_id, producer_entry>& entries() const { return entries_; }
  [[nodiscard]] const transaction_table& transactions() const { return transactions_; }
  [[nodiscard]] transaction_table& transactions() { return transactions_; }

  // A snapshot with format version and CRC (docs/internals/formats/producer-snapshot.md). decode refuses anything else.
  [[nodiscard]] std::vector<uint8_t> encode() const;
  static result<producer_table> decode(byte_view data);

  friend bool operator==(const producer_table&, const producer_table&) = default;

private:
  [[nodiscard]] std::vector<std::pair<timestamp, producer_id>> uses() const;

  std::map<producer_id, producer_entry> entries_;
  transaction_table transactions_;
};

} // namespace pessoa
