// The calls of `Admin` behind `pessoa topic compact`.
#pragma once

#include "node/rpc/caller.hpp"

namespace pessoa::node {

kj::Promise<void>
compact_topic(rpc_caller& caller,
              capnp::CallContext<wire::Admin::CompactTopicParams, wire::Admin::CompactTopicResults> context);
kj::Promise<void> tell_compaction_progress(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::CompactionProgressParams, wire::Admin::CompactionProgressResults>
        context);

} // namespace pessoa::node
