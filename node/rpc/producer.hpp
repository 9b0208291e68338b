// The Producer capability: batches in, offsets out.
#pragma once

#include "node/rpc/caller.hpp"
#include "schema/wire/client.capnp.h"

namespace pessoa::node {

// `id` is used for plain records that come with a sequence number; no_producer: the client has asked for none.
wire::Producer::Client make_producer(std::shared_ptr<rpc_caller> caller, producer_id id);

} // namespace pessoa::node
