// The calls that go by a record's key: Consumer.get, Consumer.history and Producer.appendIf.
#pragma once

#include "node/rpc/caller.hpp"

namespace pessoa::node {

using get_context = capnp::CallContext<wire::Consumer::GetParams, wire::Consumer::GetResults>;
using history_context = capnp::CallContext<wire::Consumer::HistoryParams, wire::Consumer::HistoryResults>;
using append_if_context = capnp::CallContext<wire::Producer::AppendIfParams, wire::Producer::AppendIfResults>;

kj::Promise<void> get_keys(rpc_caller& caller, get_context context);
kj::Promise<void> read_history(rpc_caller& caller, history_context context);
kj::Promise<void> append_if(rpc_caller& caller, append_if_context context);

} // namespace pessoa::node
