// Producer.sampleKeys: tells a writer which partitioners fit a partition's keys, and shows it no record.
#pragma once

#include "node/rpc/caller.hpp"

namespace pessoa::node {

using sample_keys_context =
    capnp::CallContext<wire::Producer::SampleKeysParams, wire::Producer::SampleKeysResults>;

kj::Promise<void> sample_keys(rpc_caller& caller, sample_keys_context context);

} // namespace pessoa::node
