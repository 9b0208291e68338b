// The PEER role; see actors/interfaces.hpp.
#pragma once

#include "actors/environment.hpp"
#include "actors/interfaces.hpp"

#include <caf/error.hpp>

#include <string>

namespace pessoa::actors {

struct peer_state {
  static inline const char* name = "peer";
};

peer_actor::behavior_type remote_peer(peer_actor::stateful_pointer<peer_state> self, environment* env);

// The text of a peer actor's exit reason.
std::string describe_peer_exit(const caf::error& reason);

} // namespace pessoa::actors
