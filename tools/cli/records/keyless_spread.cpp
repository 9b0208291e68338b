#include "tools/cli/records/keyless_spread.hpp"

#include "schema/seams/seams_posix.hpp"

#include <algorithm>

namespace pessoa::cli {

namespace {

// After four of the producer's batches for each partition, one more batch makes little difference.
constexpr size_t spread_bytes_per_partition = 256U << 10U, empty_record_bytes = 8;
// Only the producer learns of new partitions and of lost leaders.
constexpr std::chrono::seconds spread_time_max{10};

} // namespace

keyless_spread::keyless_spread(const client::topic_info& topic)
    : deadline_(std::chrono::steady_clock::now() + spread_time_max) {
  for (const auto& partition : topic.partitions)
    if (partition.leader >= 0) partitions_.push_back(partition.index);
  if (partitions_.size() < 2) return;
  turn_ = make_system_random()->below(partitions_.size()); // so that runs with one record each spread too
  bytes_left_ = partitions_.size() * spread_bytes_per_partition;
}

std::optional<int32_t> keyless_spread::next_partition(size_t record_bytes) {
  if (bytes_left_ > 0 && std::chrono::steady_clock::now() > deadline_) bytes_left_ = 0;
  if (bytes_left_ == 0) return std::nullopt;
  bytes_left_ -= std::min(bytes_left_, empty_record_bytes + record_bytes);
  return partitions_[turn_++ % partitions_.size()];
}

} // namespace pessoa::cli
