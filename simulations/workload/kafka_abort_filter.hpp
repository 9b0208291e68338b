// How Kafka's consumers apply the aborted transactions that one partition of a fetch response lists.
//
// Each filter is given every batch of that response in order. Both skip the same batches if the list is right.
#pragma once

#include "schema/batch/record_batch.hpp"

#include <map>
#include <set>
#include <utility>

namespace pessoa::sim {

// The first offset of each listed transaction, with its producer.
using listed_aborts = std::multimap<int64_t, producer_id>;

// A producer counts as aborted from a listed offset up to its next abort marker.
class java_abort_filter {
public:
  explicit java_abort_filter(listed_aborts listed) : upcoming_(std::move(listed)) {}

  // Whether the application gets the records of this batch.
  bool delivers(const batch_header& header, bool is_abort_marker);

private:
  listed_aborts upcoming_;
  std::set<producer_id> aborted_;
};

// An abort marker consumes only the lowest listed offset of its producer. A transaction that is listed twice
// therefore hides the producer's later batches.
class librdkafka_abort_filter {
public:
  explicit librdkafka_abort_filter(const listed_aborts& listed);

  // Whether the application gets the records of this batch.
  bool delivers(const batch_header& header, bool is_abort_marker);

private:
  std::map<producer_id, std::multiset<int64_t>> first_offsets_;
};

} // namespace pessoa::sim
