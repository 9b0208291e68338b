// Deals the first records without a key to the partitions in turn. The producer fills a batch for one partition before it
// takes the next, so all of a small input would go to one member of a group.
#pragma once

#include "pessoa/cluster.hpp"

#include <chrono>
#include <optional>

namespace pessoa::cli {

class keyless_spread {
public:
  explicit keyless_spread(const client::topic_info& topic);
  // None once the input has turned out large or long; the producer chooses from then on.
  std::optional<int32_t> next_partition(size_t record_bytes);

private:
  std::vector<int32_t> partitions_; // that have a leader
  size_t turn_ = 0;
  size_t bytes_left_ = 0;
  std::chrono::steady_clock::time_point deadline_;
};

} // namespace pessoa::cli
