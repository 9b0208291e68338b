// Taking records out of a stored batch, which leaves the others at their offsets (log compaction).
//
// A batch keeps its base offset, last offset, leader epoch, producer and sequence, so that readers continue
// behind it and duplicates are still recognised. Batches of which no record is needed are replaced by one
// batch without records, a *gap*. So the batches of a log follow each other without a hole.
//
// Pure: bytes in, bytes out.
#pragma once

#include "schema/batch/record_batch.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

namespace pessoa {

// A record for the decision whether it stays. The key is valid during the call.
struct stored_record {
  offset at;
  std::optional<byte_view> key;
  bool tombstone = false; // it has a key and no value
};

// The part of a stored batch that stays.
struct batch_rest {
  enum class part : uint8_t { whole, changed, nothing } what = part::whole;
  std::vector<uint8_t> data; // of a batch that was changed, in the same place
};

struct filtered_batch {
  int32_t records = 0;       // that are left
  bool changed = false;      // else `data` is empty, and the batch stays as it is
  std::vector<uint8_t> data; // the new batch, perhaps without records
};

// Attribute bit 6: some record is a tombstone that compaction has seen, and the base timestamp is the time from which on such may go.
[[nodiscard]] std::optional<timestamp> delete_horizon(const batch_header& header);

// Asks `keep` for each record, in order. A batch that keeps a tombstone and has no delete horizon gets `horizon`. The codec stays,
// unless it makes the rest larger. Requires: `batch` holds exactly one whole batch. Errors: those of batch_reader; more than
// `expanded_bytes_max` are message_too_large.
result<filtered_batch> filter_batch(byte_view batch, const std::function<bool(const stored_record&)>& keep,
                                    timestamp horizon, size_t expanded_bytes_max = 64u << 20);

// The records of a stored batch, expanded once, from which any of them can be sent as a batch of their own.
class indexed_batch {
public:
  struct entry {
    offset at;
    std::optional<byte_view> key;
    byte_view encoded;
    timestamp due = no_timestamp; // schema/due_time.hpp
  };

  // `batch` holds exactly one whole batch, and outlives the result. Errors: those of filter_batch.
  static result<indexed_batch> open(byte_view batch, size_t expanded_bytes_max = 64U << 20U);
  indexed_batch(indexed_batch&&) = default;
  indexed_batch& operator=(indexed_batch&&) = default;

  [[nodiscard]] const std::vector<entry>& entries() const { return entries_; }
  // The first one at or after this offset.
  [[nodiscard]] std::vector<entry>::const_iterator lower_bound(offset at) const;
  // Appends an uncompressed batch with these records. Requires: they are there, ascending, and at least one.
  void cut(std::span<const offset> offsets, std::vector<uint8_t>& out) const;
  // Beside the stored batch.
  [[nodiscard]] size_t memory_bytes() const { return expanded_.size() + entries_.size() * sizeof(entry); }

private:
  indexed_batch() = default;

  batch_header header_;
  std::vector<uint8_t> expanded_;
  std::vector<entry> entries_;
};

// The same place without a record.
std::vector<uint8_t> without_records(const batch_header& header);

// Clears the transactional bit, so that the batch no longer needs its marker. Requires: exactly one whole batch.
void detach_from_transaction(std::span<uint8_t> batch);

// The batch without its records before `from`, as if its producer had begun there. Requires: base offset <
// from < next offset. Errors: those of filter_batch.
result<std::vector<uint8_t>> without_front(byte_view batch, offset from,
                                           size_t expanded_bytes_max = 64u << 20);

// A gap over [begin, end). Requires: 0 < end - begin <= gap_offsets_max.
inline constexpr int64_t gap_offsets_max = INT32_MAX;
std::vector<uint8_t> make_gap(offset begin, offset end, leader_epoch epoch);
// A gap in place of a marker or an aborted batch, which had no record for any reader.
std::vector<uint8_t> make_lossless_gap(offset begin, offset end, leader_epoch epoch);
// Whether one of its offsets may have had a record for readers that is gone.
[[nodiscard]] bool has_lost_records(const batch_header& header);
// Nothing is lost when a part of it is left out, or when it is joined with its neighbour.
[[nodiscard]] bool is_gap(const batch_header& header);

} // namespace pessoa
