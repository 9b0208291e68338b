// Passes messages of other nodes to the right actor, and changes of links to the peer actors.
//
// Raft messages and requests to the controller go to the controller. A follower's fetch and progress go to
// the leader that the newest routes name; when there is none here, the follower is told so at once, with the
// metadata index of these routes, so that it waits for newer metadata or asks again. The leader's answers go
// to the replica that is hosted here.
#pragma once

#include "actors/controller/metadata_log.hpp"
#include "actors/environment.hpp"
#include "actors/interfaces.hpp"
#include "node/peer/peer_links.hpp"

namespace pessoa::node {

// Everything but reserve_node_id, which the caller adds. `env` outlives the links; so do its routes and peers.
peer_links_hooks dispatch_to(actors::environment* env, actors::controller_actor controller,
                             actors::broker_actor broker);

// For peer_links_hooks::refuse_older. It goes by the stored log until the routes have reached its end. Errors as image_at_end().
result<std::function<error(node_id)>> older_peer_judge(const actors::metadata_log& opened,
                                                       const actors::environment& env);

} // namespace pessoa::node
