// `pessoa cluster verify`: every replica of a partition is read on its node, and their digests are compared.
#pragma once

#include "api/front.hpp"
#include "api/other_nodes.hpp"

namespace pessoa::api {

struct partition_verification {
  uint32_t replicas = 0; // that were read to their end
  uint64_t bytes = 0;
  std::vector<std::string> problems; // empty: all replicas are intact and equal
};

// `node` and `others` must outlive the promise. Errors: unknown_topic, unknown_partition.
kj::Promise<result<partition_verification>>
verify_partition(front& node, other_nodes& others, const std::string& topic, partition_id partition);

} // namespace pessoa::api
