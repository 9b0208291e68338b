// The part of peer_codec.hpp for the messages about transactions.
#pragma once

#include "schema/records/transaction_messages.hpp"
#include "schema/wire/peer.capnp.h"

namespace pessoa::wire {

void write_transaction_message(const peer::transaction_message& message, TransactionMessage::Builder out);
// Errors: malformed_message, unsupported_version.
result<peer::transaction_message> read_transaction_message(TransactionMessage::Reader in);

} // namespace pessoa::wire
