// The calls of `Admin` that restore a backup.
#pragma once

#include "node/rpc/caller.hpp"
#include "schema/wire/client.capnp.h"

namespace pessoa::node {

// Error: invalid_argument.
result<uint64_t> read_restore_source(uint64_t source);

kj::Promise<void> restore_batches(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::RestoreBatchesParams, wire::Admin::RestoreBatchesResults> context);
kj::Promise<void> finish_restore(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::FinishRestoreParams, wire::Admin::FinishRestoreResults> context);

} // namespace pessoa::node
