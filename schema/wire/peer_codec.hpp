// Messages between nodes, to bytes and back: the only code that translates peer.capnp.
//
// Both are Cap'n Proto messages as flat arrays of whole words. Batches are no part of them: they travel behind the message as
// they lie in the log, and are never copied. Decoding trusts nothing: every list is bounded, and so is the reader.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/records/peer_messages.hpp"
#include "schema/wire/peer_signals.hpp"

namespace pessoa::wire {

struct peer_parts {
  bytes message;
  bytes batches; // the ones of the message itself
};

peer_parts encode_peer(const peer::message& message);
// `batches` go into the message, and keep alive what they are a part of.
// Errors: malformed_message (not such a message, a value out of its range, batches where none belong), unsupported_version (a
// kind of message that a newer release sends).
result<peer::message> decode_peer(byte_view message, bytes batches);

bytes encode_signal(const link_signal& signal);
// Errors: as above.
result<link_signal> decode_signal(byte_view signal);

} // namespace pessoa::wire
