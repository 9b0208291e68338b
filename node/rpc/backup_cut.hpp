// The calls of the Admin capability with which a backup makes its cut.
#pragma once

#include "node/rpc/caller.hpp"

namespace pessoa::node {

kj::Promise<void>
change_hold(rpc_caller& caller,
            capnp::CallContext<wire::Admin::ChangeHoldParams, wire::Admin::ChangeHoldResults> context);
kj::Promise<void>
pause_commits(rpc_caller& caller,
              capnp::CallContext<wire::Admin::PauseCommitsParams, wire::Admin::PauseCommitsResults> context);
kj::Promise<void> resume_commits(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::ResumeCommitsParams, wire::Admin::ResumeCommitsResults> context);
kj::Promise<void> list_group_offsets(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::ListGroupOffsetsParams, wire::Admin::ListGroupOffsetsResults> context);
kj::Promise<void>
cut_partition(rpc_caller& caller,
              capnp::CallContext<wire::Admin::CutPartitionParams, wire::Admin::CutPartitionResults> context);

} // namespace pessoa::node
