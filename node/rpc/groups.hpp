// The Groups capability: administration of consumer groups, forwarded to their coordinators.
#pragma once

#include "node/rpc/caller.hpp"
#include "schema/wire/client.capnp.h"

namespace pessoa::node {

using list_groups_context = capnp::CallContext<wire::Admin::ListGroupsParams, wire::Admin::ListGroupsResults>;
using describe_group_context =
    capnp::CallContext<wire::Admin::DescribeGroupParams, wire::Admin::DescribeGroupResults>;
using delete_group_context =
    capnp::CallContext<wire::Admin::DeleteGroupParams, wire::Admin::DeleteGroupResults>;
using delete_group_offsets_context =
    capnp::CallContext<wire::Admin::DeleteGroupOffsetsParams, wire::Admin::DeleteGroupOffsetsResults>;
using replica_statuses_context =
    capnp::CallContext<wire::Admin::ReplicaStatusesParams, wire::Admin::ReplicaStatusesResults>;
using seek_group_context = capnp::CallContext<wire::Admin::SeekGroupParams, wire::Admin::SeekGroupResults>;

kj::Promise<void> list_groups(rpc_caller& caller, list_groups_context context);
kj::Promise<void> describe_group(rpc_caller& caller, describe_group_context context);
kj::Promise<void> delete_group(rpc_caller& caller, delete_group_context context);
kj::Promise<void> seek_group(rpc_caller& caller, seek_group_context context);
kj::Promise<void> delete_group_offsets(rpc_caller& caller, delete_group_offsets_context context);
// For the coordinator of a group on another node, which computes its lag.
kj::Promise<void> replica_statuses(rpc_caller& caller, replica_statuses_context context);

} // namespace pessoa::node
