// One pass over a log, in pieces: every byte is verified, and a range of it is hashed for comparison with other replicas.
//
// Replicas are compacted at different times, so of a compacted topic the newest value of each key is hashed, not the batches.
// A topic that is no longer compacted keeps the differences. compacted_end() does not bound them, because a log may be a copy
// of a compacted one, and a round may end halfway. The pass therefore looks for rewritten batches itself.
#pragma once

#include "persistence/log/partition_log.hpp"

#include <map>

namespace pessoa::actors {

class log_verification {
public:
  static constexpr uint64_t piece_bytes = 1u << 20;
  static constexpr size_t keys_max = 1u << 20;      // 64 MiB; a compacted log with more gets no digest
  static constexpr size_t producers_max = 1u << 17; // 8 MiB; beyond it the lowest ids are forgotten

  // Reads up to `log_end`, and hashes the records in [from, end).
  log_verification(offset from, offset end, offset log_end, bool by_key)
      : from_(from), end_(end), log_end_(log_end), by_key_(by_key) {}

  // Reads the next piece; an error ends the pass. Blocking.
  void step(const persistence::partition_log& log);
  [[nodiscard]] bool is_done() const { return failure_ || cursor_.at_end || cursor_.next >= log_end_; }
  [[nodiscard]] const std::optional<error>& failure() const { return failure_; }
  [[nodiscard]] uint64_t bytes_read() const { return cursor_.bytes_read; }
  // 0: too many keys.
  [[nodiscard]] uint64_t digest() const { return too_many_keys_ ? 0 : sum_ | 1; }
  // The lowest `from` with which an equal replica is sure to have the same digest, as far as `log` has been read.
  [[nodiscard]] offset comparable_from(const persistence::partition_log& log) const;

private:
  void note_rewriting(const batch_header& header);
  void add_batch(const batch_header& header, byte_view batch);
  void add_records(byte_view batch);

  const offset from_, end_, log_end_;
  const bool by_key_;
  persistence::verify_cursor cursor_;
  std::optional<error> failure_;
  std::optional<aborted_batches> aborted_;
  uint64_t sum_ = 0;
  std::map<uint64_t, uint64_t> newest_; // by the hash of a key: its part of the sum
  bool too_many_keys_ = false;
  offset rewritten_end_{0}; // of the last batch that compaction has changed, here or on another replica
  std::map<producer_id, offset> plain_ends_; // of each producer's last batch without the transactional bit
};

} // namespace pessoa::actors
