// The control batch that ends a transaction in one partition, and the ranges of aborted records that readers leave out.
//
// A marker is Kafka's control record, with the transaction number appended to its value (docs/internals/formats/transactions.md).
#pragma once

#include "schema/batch/record_batch.hpp"

#include <map>
#include <optional>
#include <span>
#include <vector>

namespace pessoa {

struct transaction_marker {
  producer_id producer = no_producer;
  producer_epoch epoch{-1};
  int64_t number = 0; // rises with each decision about its transactional id, from 1
  bool commit = false;
  friend bool operator==(const transaction_marker&, const transaction_marker&) = default;
};

// With base offset 0.
std::vector<uint8_t> make_marker_batch(const transaction_marker& marker, leader_epoch coordinator_epoch,
                                       timestamp now);
// nullopt: `batch` is not a marker.
std::optional<transaction_marker> read_marker(byte_view batch);

// The transactional batches of `producer` in [first, marker) are aborted.
struct aborted_range {
  producer_id producer = no_producer;
  offset first{0};
  offset marker{0};
  offset oldest_open{0}; // no later range begins below it
  friend bool operator==(const aborted_range&, const aborted_range&) = default;
};

// Looks batches up in a set of ranges.
class aborted_batches {
public:
  aborted_batches() = default;
  explicit aborted_batches(std::span<const aborted_range> ranges) { add(ranges); }

  void add(std::span<const aborted_range> ranges);
  [[nodiscard]] bool contains(const batch_header& batch) const;
  [[nodiscard]] size_t size() const { return firsts_.size(); }

private:
  std::map<std::pair<producer_id, offset>, offset> firsts_; // by producer and marker
};

// Replaces each aborted batch by a gap. What follows a malformed batch is kept, for the reader to report.
bytes without_aborted(bytes batches, std::span<const aborted_range> ranges);

} // namespace pessoa
