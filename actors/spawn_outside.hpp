// Spawns an actor from a thread that is not CAF's, such as a network loop.
#pragma once

#include <caf/actor_system.hpp>
#include <caf/logger.hpp>

#include <utility>

namespace pessoa::actors {

template <class Behavior, class... Arguments>
auto spawn_outside(caf::actor_system& system, Behavior behavior, Arguments&&... arguments) {
  auto actor = system.spawn(behavior, std::forward<Arguments>(arguments)...);
  // A spawn leaves the system's logger with this thread, and the system's shutdown would wait for it.
  caf::logger::set_current_actor_system(nullptr);
  return actor;
}

} // namespace pessoa::actors
