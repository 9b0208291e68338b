// Bootstrap and Session: the entry points. Bootstrap offers only the login; a Session hands out the other
// capabilities.
#pragma once

#include "node/rpc/caller.hpp"
#include "schema/wire/client.capnp.h"

namespace pessoa::node {

wire::Bootstrap::Client make_bootstrap(std::shared_ptr<rpc_caller> caller);
// For a caller that has logged in.
wire::Session::Client make_session(std::shared_ptr<rpc_caller> caller);

} // namespace pessoa::node
