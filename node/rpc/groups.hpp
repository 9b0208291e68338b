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

using seek_group_context = capnp::CallContext<wire::Admin::SeekGroupParams, wire::Admin::SeekGroupResults>;

// The metadata of offsets that native members commit. They also commit where they begin. So if some
// partitions of a topic have an offset with this mark, one without an offset was added later.
inline constexpr std::string_view native_mark = "pessoa";
// Finds the partitions by their topic's id, or by its name if there is no id, and marks the offsets. Error: unknown_partition.
result<void> complete(std::vector<protocol::offset_to_commit>& offsets,
                      const actors::routing_snapshot& routes);

kj::Promise<void> list_groups(rpc_caller& caller, list_groups_context context);
kj::Promise<void> describe_group(rpc_caller& caller, describe_group_context context);
kj::Promise<void> delete_group(rpc_caller& caller, delete_group_context context);
kj::Promise<void> seek_group(rpc_caller& caller, seek_group_context context);

} // namespace pessoa::node
