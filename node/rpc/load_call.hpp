// The call `Admin.load`.
#pragma once

#include "node/rpc/caller.hpp"
#include "schema/wire/client.capnp.h"

namespace pessoa::node {

kj::Promise<void> report_load(rpc_caller& caller,
                              capnp::CallContext<wire::Admin::LoadParams, wire::Admin::LoadResults> context);

} // namespace pessoa::node
