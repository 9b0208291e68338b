// Asks whether every node of the cluster has feature level 4. It needs no right, and changes nothing.
#pragma once

#include "client/rpc/engine.hpp"
#include "pessoa/cluster.hpp"

namespace pessoa::client {

// On the loop. Error also: unsupported_version, which says which nodes to upgrade.
kj::Promise<result<bool>> require_feature_level_4(engine& core);
// For a thread that may block.
result<bool> has_feature_level_4(const cluster& of);

} // namespace pessoa::client
