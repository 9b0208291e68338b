// The calls of `Admin` that restore a cluster from its bucket.
#pragma once

#include "node/rpc/caller.hpp"

namespace pessoa::node {

kj::Promise<void>
list_archives(rpc_caller& caller,
              capnp::CallContext<wire::Admin::ListArchivesParams, wire::Admin::ListArchivesResults> context);
kj::Promise<void>
read_catalog(rpc_caller& caller,
             capnp::CallContext<wire::Admin::ReadCatalogParams, wire::Admin::ReadCatalogResults> context);
kj::Promise<void> read_archived_partitions(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::ReadArchivedPartitionsParams, wire::Admin::ReadArchivedPartitionsResults>
        context);
kj::Promise<void> read_archived_groups(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::ReadArchivedGroupsParams, wire::Admin::ReadArchivedGroupsResults>
        context);
kj::Promise<void>
adopt_archive(rpc_caller& caller,
              capnp::CallContext<wire::Admin::AdoptArchiveParams, wire::Admin::AdoptArchiveResults> context);

} // namespace pessoa::node
