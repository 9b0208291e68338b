// Admin.actors: a page of the supervision tree of this node, or of another one.
#pragma once

#include "node/rpc/caller.hpp"
#include "schema/wire/client.capnp.h"

namespace pessoa::node {

using actors_context = capnp::CallContext<wire::Admin::ActorsParams, wire::Admin::ActorsResults>;

kj::Promise<void> answer_actors(rpc_caller& caller, actors_context context);

} // namespace pessoa::node
