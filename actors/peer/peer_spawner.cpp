#include "actors/peer/peer_spawner.hpp"

#include "actors/peer/peer.hpp"
#include "actors/spawn_outside.hpp"
#include "actors/type_ids.hpp"

#include <caf/send.hpp>

namespace pessoa::actors {

void peer_spawner::link_changed(const peer_changed& change) {
  auto& actor = peers_[change.peer.node];
  // A node that was never reached gets an actor too, so that its absence is a `down` like any other.
  const bool is_new = actor == nullptr;
  if (is_new) actor = spawn_outside(controller_->home_system(), remote_peer, env_);
  if (change.up || is_new) {
    peer_linked linked{actor, change.peer, change.directory, change.version};
    if (!change.up) linked.peer.generation = 0;
    caf::anon_send(controller_, std::make_shared<peer_linked>(linked));
    caf::anon_send(broker_, std::make_shared<peer_linked>(linked));
  }
  if (change.up) return;
  caf::anon_send(actor, std::make_shared<link_lost>(link_lost{change.why}));
  peers_.erase(change.peer.node);
}

} // namespace pessoa::actors
