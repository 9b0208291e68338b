// Shared by the handlers that move partitions, elect leaders and assign replicas.
#pragma once

#include "kafka/handlers/handler.hpp"

namespace pessoa::kafka {

// The outcomes, in the order of the requests. They are sent one after the other, so that a long request does not fill the
// controller's queue; those that are not reached by the deadline get timed_out.
kj::Promise<std::vector<result<void>>>
operate_in_turn(exchange x, std::vector<api::operator_request> requests, instant deadline);

// Errors: invalid_replica_assignment, for a list that no partition can have.
result<std::vector<node_id>> replica_list(const std::vector<int32_t>& brokers);
[[nodiscard]] std::vector<int32_t> broker_ids(const std::vector<node_id>& nodes);

// For entries with `error_code` and `error_message`.
template <class Entry>
void set_outcome(const exchange& x, const result<void>& outcome, Entry& out) {
  if (outcome) return;
  out.error_code = x.number_of(outcome.error().code);
  out.error_message = client_text(outcome.error());
}

} // namespace pessoa::kafka
