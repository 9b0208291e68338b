// A group membership whose coordinator is on another node.
//
// The client's calls are forwarded, and the coordinator's node calls the client's listener through this one. When that
// node is lost, the client gets the same errors as after any change of the coordinator, not a broken capability.
#pragma once

#include "node/rpc/membership.hpp"

namespace pessoa::node {

// Answers joinGroup by joining at `coordinator`.
kj::Promise<void> relay_join(const std::shared_ptr<rpc_caller>& caller,
                             const std::shared_ptr<other_node>& coordinator, join_group_context context);

} // namespace pessoa::node
