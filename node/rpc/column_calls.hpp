// The calls of `Admin` about a topic's writer: the description of its columns, and its ownership.
#pragma once

#include "node/rpc/caller.hpp"

namespace pessoa::node {

kj::Promise<void>
read_columns(rpc_caller& caller,
             capnp::CallContext<wire::Admin::ColumnsParams, wire::Admin::ColumnsResults> context);
kj::Promise<void> publish_columns(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::PublishColumnsParams, wire::Admin::PublishColumnsResults> context);
kj::Promise<void> change_ownership(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::ChangeOwnershipParams, wire::Admin::ChangeOwnershipResults> context);
kj::Promise<void> read_archived_columns(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::ReadArchivedColumnsParams, wire::Admin::ReadArchivedColumnsResults>
        context);

} // namespace pessoa::node
