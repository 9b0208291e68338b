// `pessoa cluster verify`: every replica of a partition is read on its node, and their digests are compared.
#pragma once

#include "node/rpc/caller.hpp"
#include "schema/wire/client.capnp.h"

namespace pessoa::node {

using verify_partition_context =
    capnp::CallContext<wire::Admin::VerifyPartitionParams, wire::Admin::VerifyPartitionResults>;
using verify_replica_context =
    capnp::CallContext<wire::Admin::VerifyReplicaParams, wire::Admin::VerifyReplicaResults>;

kj::Promise<void> verify_partition(std::shared_ptr<rpc_caller> caller, verify_partition_context context);
kj::Promise<void> verify_replica(rpc_caller& caller, verify_replica_context context);

} // namespace pessoa::node
