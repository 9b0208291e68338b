// How many partitions some topics have by now.
#pragma once

#include "tools/cli/records/periodic_request.hpp"

#include <atomic>
#include <string>
#include <vector>

namespace pessoa::cli {

// Its end closes the connection (periodic_request.hpp).
class growth_watch {
public:
  growth_watch(client::cluster cluster, std::vector<std::string> topics);

  // Of the topic with this index; 0: not known yet.
  [[nodiscard]] size_t partitions(size_t topic) const { return partitions_[topic].load(); }

private:
  std::vector<std::atomic<size_t>> partitions_;
  periodic_request request_;
};

} // namespace pessoa::cli
