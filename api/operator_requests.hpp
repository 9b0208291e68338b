// The requests with which operators move partitions and stop or remove nodes.
#pragma once

#include "actors/routing.hpp"
#include "schema/feature_level.hpp"
#include "schema/records/controller_requests.hpp"

namespace pessoa::api {

using operator_request = std::variant<move_partition_request, configure_moves_request, elect_leader_request,
                                      check_stop_request, drain_node_request, remove_nodes_request,
                                      describe_controller_request, describe_load_request>;

// For the node's log: "drained node 2". Empty for a request that changes nothing.
[[nodiscard]] std::string describe_change(const operator_request& request);

// For a request above oldest_feature_level: an older controller would close its link at it, or ignore a new field.
// Error: unsupported_version, with the nodes to upgrade.
result<void> check_upgraded(const actors::routing_snapshot& routes, int32_t level);

} // namespace pessoa::api
