// Reports that need several nodes: the cluster's health, and the description of a topic. Plain values, for any protocol.
#pragma once

#include "api/front.hpp"
#include "api/other_nodes.hpp"

namespace pessoa::api {

// judge_health(), with the failed replicas of the other nodes among the reasons.
kj::Promise<health_verdict> gather_health(front& node, other_nodes& others);

struct topic_description {
  std::shared_ptr<const actors::topic_route> topic;
  // By index. An error: the partition is not served here, though it should be. Offsets are -1 if its leader on another
  // node did not answer. `failed` is the failure of any replica.
  std::vector<result<actors::partition_status>> partitions;
};
// Error: unknown_topic.
kj::Promise<result<topic_description>> describe_topic(front& node, other_nodes& others,
                                                      const std::string& name);

} // namespace pessoa::api
