// The other nodes of the cluster, as actors see them. node/peer/ is the production side.
#pragma once

#include "schema/records/peer_messages.hpp"

#include <string>

namespace pessoa::actors {

// The sender of a message: a process of a node, and the link. A renewed link has another generation;
// everything outstanding on the old one is lost.
struct peer_identity {
  node_id node;
  uint64_t process = 0;    // node_registered::process of that life
  uint64_t generation = 0; // of the link
  friend bool operator==(const peer_identity&, const peer_identity&) = default;
};

// A message of another node.
struct peer_word {
  peer_identity from;
  peer::message what;
};

// The link to a node has changed: it is there (again), or the node is down (docs/internals/protocols/links.md). This is no
// message: actors learn of it through the peer actor (actors/peer/peer_monitor.hpp).
struct peer_changed {
  peer_identity peer;
  directory_id directory;
  bool up = false;
  std::string why;                      // when it is down
  uint16_t version = peer::version_max; // that both nodes speak, while it is up
};

class peer_sender {
public:
  virtual ~peer_sender() = default;
  // At most once, in order per node and lane; dropped while there is no link. Any thread, never blocks.
  virtual void send(node_id to, peer::message what) = 0;
  // The node's address from the metadata; a link to it is made and kept. Empty: the node was removed.
  virtual void set_address(node_id node, const std::string& address) = 0;
};

} // namespace pessoa::actors
