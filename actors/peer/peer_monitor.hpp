// Monitors peer actors for the controller or the broker, and turns their `down` into the loss of a node.
//
// A `down` travels through the peer actor, while a new link is announced directly, so the `down` of one process can
// arrive after the next process has been announced. Such a late `down` is ignored.
#pragma once

#include "actors/interfaces.hpp"

#include <caf/system_messages.hpp>

#include <map>
#include <optional>

namespace pessoa::actors {

class peer_monitor {
public:
  // Returns the link that is up now; nullopt for a node that was never reached.
  template <class Self>
  std::optional<peer_changed> watch(Self* self, const peer_linked& linked) {
    if (add(linked)) self->monitor(linked.actor);
    if (linked.peer.generation == 0) return std::nullopt;
    return peer_changed{linked.peer, linked.directory, true, {}, linked.version};
  }

  [[nodiscard]] bool watches(const caf::actor_addr& actor) const { return watched_.contains(actor.id()); }
  // Returns the node that is lost; nullopt for a late `down`. Requires: watches(down.source).
  std::optional<peer_changed> on_down(const caf::down_msg& down);

private:
  // Returns whether the actor is new.
  bool add(const peer_linked& linked);

  std::map<caf::actor_id, peer_changed> watched_; // until their `down`
  std::map<node_id, caf::actor_id> newest_;
};

} // namespace pessoa::actors
