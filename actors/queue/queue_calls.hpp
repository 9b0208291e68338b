// Carries calls on behalf of a queue to its coordinator or to a partition's leader, on this node or another, and the answers
// back. Any thread.
#pragma once

#include "actors/environment.hpp"
#include "actors/responder.hpp"
#include "schema/records/queue_messages.hpp"

namespace pessoa::actors {

struct partition_route;

// The partition whose leader takes the request. Null: there is none.
const partition_route* route_of_call(const routing_snapshot& routes, const peer::queue_call& call);

// The caller keeps `reply`, and drops it when it no longer waits: a call may be lost.
// Errors: not_leader, and those of the receiver.
void send_queue_call(const environment& env, peer::queue_call call,
                     const responder_ptr<peer::queue_answer>& reply);
// One that this node has received. A call is never passed on.
void deliver_queue_message(const environment& env, node_id from, peer::queue_message message);

} // namespace pessoa::actors
