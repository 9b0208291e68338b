// Finds the node that serves a call about a consumer group or, with the transactions topic, a transactional id.
#pragma once

#include "node/rpc/caller.hpp"
#include "schema/internal_topics.hpp"

namespace pessoa::node {

// The node to forward the call to; null if the coordinator is on this node. Error: not_leader, which names the
// coordinator's node if there is one.
using coordinator_route = result<std::shared_ptr<other_node>>;

// For the groups in one partition of the offsets topic. Error also: unknown_partition.
coordinator_route route_to_coordinator(rpc_caller& caller, partition_id partition,
                                       std::string_view topic = offsets_topic);
// Error also: not_found (the cluster has never had a group).
coordinator_route route_to_coordinator(rpc_caller& caller, const std::string& group,
                                       std::string_view topic = offsets_topic);
// For calls that may create the cluster's first group: creates the offsets topic, and waits briefly for a coordinator
// that is starting on this node. `caller` must outlive the promise.
kj::Promise<coordinator_route> ensure_coordinator(rpc_caller& caller, std::string group,
                                                  std::string_view topic = offsets_topic);

} // namespace pessoa::node
