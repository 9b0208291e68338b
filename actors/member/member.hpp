// The MEMBER role; see actors/interfaces.hpp.
#pragma once

#include "actors/environment.hpp"
#include "actors/interfaces.hpp"

#include <functional>

namespace pessoa::actors {

struct member_state {
  static inline const char* name = "member";
};

struct member_options {
  environment* env = nullptr;
  // Passes a rebalance on to the connection; called on a worker. Empty for Kafka's clients, whose protocol has no push.
  std::function<void()> on_rebalance;
};

member_actor::behavior_type connected_member(member_actor::stateful_pointer<member_state> self,
                                             member_options options);

} // namespace pessoa::actors
