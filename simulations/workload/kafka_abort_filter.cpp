#include "simulations/workload/kafka_abort_filter.hpp"

namespace pessoa::sim {

bool java_abort_filter::delivers(const batch_header& header, bool is_abort_marker) {
  while (!upcoming_.empty() && upcoming_.begin()->first <= header.last_offset().value()) {
    aborted_.insert(upcoming_.begin()->second);
    upcoming_.erase(upcoming_.begin());
  }
  if (is_abort_marker) aborted_.erase(header.producer);
  const bool aborted = header.transactional() && aborted_.contains(header.producer);
  return !header.control() && !aborted;
}

librdkafka_abort_filter::librdkafka_abort_filter(const listed_aborts& listed) {
  for (const auto& [first_offset, producer] : listed)
    first_offsets_[producer].insert(first_offset);
}

bool librdkafka_abort_filter::delivers(const batch_header& header, bool is_abort_marker) {
  auto& offsets = first_offsets_[header.producer];
  const bool reached = !offsets.empty() && *offsets.begin() <= header.base_offset.value();
  // The marker of an empty transaction lies below the next listed offset, and consumes nothing.
  if (is_abort_marker && reached) offsets.erase(offsets.begin());
  const bool aborted = header.transactional() && reached;
  return !header.control() && !aborted;
}

} // namespace pessoa::sim
