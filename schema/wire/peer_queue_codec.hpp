// The part of peer_codec.hpp for the calls of queues.
#pragma once

#include "schema/records/queue_messages.hpp"
#include "schema/wire/peer.capnp.h"

namespace pessoa::wire {

// Returns the batch that travels behind the message, if it has one.
bytes write_queue_message(const peer::queue_message& message, QueueMessage::Builder out);
// Errors: malformed_message, unsupported_version.
result<peer::queue_message> read_queue_message(QueueMessage::Reader in, bytes batch);

} // namespace pessoa::wire
