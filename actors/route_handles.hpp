// The actors behind a partition's route. actors/routing.hpp only declares these types, so that its readers need not
// compile CAF.
#pragma once

#include "actors/interfaces.hpp"
#include "actors/routing.hpp"

namespace pessoa::actors {

struct leader_handle {
  leader_actor actor;
};
struct replica_handle {
  replica_actor actor;
};
struct coordinator_handle {
  group_coordinator_actor actor;
};
struct transaction_coordinator_handle {
  transaction_coordinator_actor actor;
};
struct dispatcher_handle {
  dispatcher_actor actor;
};

// Null for a null actor.
template <class Handle>
std::shared_ptr<const Handle> make_handle(const decltype(Handle::actor)& actor) {
  return actor != nullptr ? std::make_shared<const Handle>(Handle{actor}) : nullptr;
}

} // namespace pessoa::actors
