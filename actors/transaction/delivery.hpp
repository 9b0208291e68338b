// Carries messages between transaction coordinators and participants, on this node or to another. Any thread.
//
// A message whose receiver is not known, or not running yet, is dropped: the side that waits repeats it.
#pragma once

#include "actors/environment.hpp"
#include "schema/records/transaction_messages.hpp"

namespace pessoa::actors {

void send_transaction_message(const environment& env, peer::transaction_message message);
// One that another node has sent. It is never passed on.
void deliver_transaction_message(const environment& env, peer::transaction_message message);

// A participant has aborted an open transaction that its coordinator did not know.
void report_lost_transaction(const environment& env, transaction_watch::reporter& reporter,
                             const partition_key& partition, producer_id producer);

} // namespace pessoa::actors
