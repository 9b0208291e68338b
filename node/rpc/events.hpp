// `Admin.events`: the typed events of this node, or of another one through it.
#pragma once

#include "node/rpc/caller.hpp"
#include "schema/wire/client.capnp.h"

namespace pessoa::node {

using events_context = capnp::CallContext<wire::Admin::EventsParams, wire::Admin::EventsResults>;

kj::Promise<void> serve_events(const std::shared_ptr<rpc_caller>& caller, events_context context);

} // namespace pessoa::node
