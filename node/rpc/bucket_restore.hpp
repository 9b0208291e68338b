// The calls of `Admin` that restore a cluster or a partition from the bucket, and check its objects.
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

kj::Promise<void> rehearse_archive(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::RehearseArchiveParams, wire::Admin::RehearseArchiveResults> context);
kj::Promise<void> read_signs_of_life(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::ReadSignsOfLifeParams, wire::Admin::ReadSignsOfLifeResults> context);
kj::Promise<void> check_archived_chains(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::CheckArchivedChainsParams, wire::Admin::CheckArchivedChainsResults>
        context);
kj::Promise<void> elect_from_bucket(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::ElectFromBucketParams, wire::Admin::ElectFromBucketResults> context);

} // namespace pessoa::node
