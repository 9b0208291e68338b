// The transactions of one partition, as a fold over its log: for each producer the open transaction and the last marker,
// and the recent aborted ranges. Older ranges are in the files of their segments (persistence/log/transaction_index.hpp).
#pragma once

#include "schema/batch/marker.hpp"

#include <map>
#include <optional>
#include <set>
#include <vector>

namespace pessoa {

struct transaction_entry {
  offset first = no_offset; // of the open transaction; -1: there is none
  producer_epoch epoch{-1}; // of the open transaction, else of the last marker
  int64_t number = 0;       // of the last marker; 0: there was none
  offset marker = no_offset;
  timestamp since = no_timestamp; // when the open transaction or the last marker was appended

  [[nodiscard]] bool is_open() const { return first != no_offset; }
  friend bool operator==(const transaction_entry&, const transaction_entry&) = default;
};

class transaction_table {
public:
  // In the order of offsets. Recovery may repeat them: what lies at or below the producer's last marker is ignored.
  void add_batch(producer_id producer, producer_epoch epoch, offset at, timestamp now);
  void add_marker(const transaction_marker& marker, offset at, timestamp now);

  // Forgets the numbers of markers that were appended before `cutoff`. Open transactions stay.
  void expire(timestamp cutoff);
  // The cutoff for markers older than `age_ms`, and for the oldest ones beyond `producers_max` entries. A marker of the
  // last minute always stays, because a repetition of it may still be on its way.
  [[nodiscard]] timestamp expiry_cutoff(timestamp now, int64_t age_ms, size_t producers_max) const;
  // Forgets the ranges whose marker lies below `end`.
  void forget_aborted_below(offset end);
  // Without open transactions and ranges, as the beginning of a fold from offset `end`.
  [[nodiscard]] transaction_table last_markers(offset end) const;

  [[nodiscard]] const transaction_entry* find(producer_id producer) const;
  [[nodiscard]] const std::map<producer_id, transaction_entry>& entries() const { return entries_; }
  // By first offset.
  [[nodiscard]] const std::set<std::pair<offset, producer_id>>& open() const { return open_; }
  [[nodiscard]] std::optional<offset> oldest_open() const;
  // All ranges whose marker lies at or above aborted_from(), by marker.
  [[nodiscard]] const std::vector<aborted_range>& aborted() const { return aborted_; }
  [[nodiscard]] offset aborted_from() const { return aborted_from_; }
  // Appends those that overlap [from, end).
  void find_aborted(offset from, offset end, std::vector<aborted_range>& out) const;
  [[nodiscard]] bool is_blank() const {
    return entries_.empty() && aborted_.empty() && aborted_from_ == offset{0};
  }

  // Without a checksum (docs/internals/formats/transactions.md). Error: corrupt_data.
  [[nodiscard]] std::vector<uint8_t> encode() const;
  static result<transaction_table> decode(byte_view data);

  friend bool operator==(const transaction_table&, const transaction_table&) = default;

private:
  std::map<producer_id, transaction_entry> entries_;
  std::set<std::pair<offset, producer_id>> open_;
  std::vector<aborted_range> aborted_;
  offset aborted_from_{0};
};

} // namespace pessoa
