// Keeps one peer actor for each reachable process of another node: spawns it when a link comes up, introduces it to
// controller and broker, and ends it when the node is down.
//
// For use on the thread of the links, so that a link is announced before the first message that came over it.
#pragma once

#include "actors/environment.hpp"
#include "actors/interfaces.hpp"

#include <map>

namespace pessoa::actors {

class peer_spawner {
public:
  peer_spawner(environment* env, controller_actor controller, broker_actor broker)
      : env_(env), controller_(std::move(controller)), broker_(std::move(broker)) {}

  // Requires: a process is reported down before another one of its node is reported up.
  void link_changed(const peer_changed& change);

private:
  environment* env_;
  controller_actor controller_;
  broker_actor broker_;
  std::map<node_id, peer_actor> peers_;
};

} // namespace pessoa::actors
