// The links of this node to all others (docs/internals/protocols/links.md).
//
// It keeps two connections, one per lane, to every node whose address is known, and sends over them; messages
// of the others come over their connections. A handshake proves cluster, node, directory and process before a
// message counts. Each time that all four connections stand is a generation of the link. When one breaks,
// both sides make all of them anew, and everything outstanding is lost. Messages of a new generation are
// passed on only after `changed` has reported it.
//
// It runs on one loop, which should be its own: a node that is busy with clients must not look dead. The data
// connections can run on further loops.
#pragma once

#include "actors/peers.hpp"
#include "node/peer/peer_limits.hpp"
#include "schema/seams/io_loop.hpp"
#include "schema/seams/log_sink.hpp"
#include "schema/seams/random.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::node {

// This node's identity, as told to others.
struct peer_self {
  cluster_id cluster;
  node_id node;
  directory_id directory;
  uint64_t process = 0;                     // not 0; node_registered::process of this life
  std::string address;                      // HOST:PORT at which others reach the peer listener
  uint16_t version_max = peer::version_max; // the simulator has nodes of the last release
};

struct peer_links_setup {
  std::shared_ptr<listening_socket> socket;
  std::shared_ptr<io_loop> loop; // outlives the links
  peer_self self;
  const clock* time = nullptr;
  random_source* random = nullptr;
  log_sink* log = nullptr;
  peer_limits limits;
  std::vector<host_port> join_list = {}; // dialled while a node is missing
  bool lacks_addresses = false;          // other nodes exist, and the metadata on this disk names none
  std::vector<io_loop*> data_loops = {}; // for the data connections; they outlive `loop`
};

// The answer to a directory that joins the cluster.
struct cluster_entry {
  cluster_id cluster;
  node_id node;                         // that it is from now on
  std::map<node_id, std::string> peers; // by node: where the others are reached
  friend bool operator==(const cluster_entry&, const cluster_entry&) = default;
};

// Called on the loop; quick.
struct peer_links_hooks {
  // A message has come. Its batches are slices of the received memory, which counts against the sender's
  // window: copy what is kept for long. The data loops call this too, side by side.
  std::function<void(std::shared_ptr<actors::peer_word>)> word;
  // A node is up, up again over a new generation of its link, or down. `process` is 0 when it was never reached.
  std::function<void(const actors::peer_changed&)> changed;
  // A link that was up has broken, and is being made again; `changed` follows with the result. May be empty.
  std::function<void(node_id)> broken;
  // A directory without a cluster asks for the id of its node (reserve_node_id_request). Answered once, on any thread.
  std::function<void(std::function<void(result<node_id>)> answer)> reserve_node_id;
  // The directory that a node has registered with, as far as this node has applied the metadata. May be empty.
  std::function<std::optional<directory_id>(node_id)> directory_of;
  // Why a node that is shut out is no member; ec::none if this node has not applied that yet. May be empty, as the next two.
  std::function<error(node_id)> why_shut_out = {};
  // Another node says that this one was removed. Repeated.
  std::function<void()> removed = {};
  // Why this node does not link to that one, which lacks peer::version_with_gate; ec::none: it does. May be empty.
  std::function<error(node_id)> refuse_older = {};
  // A link stands: the node's peer address, and the one that was dialled.
  std::function<void(node_id, const std::string& advertised, const std::string& dialled)> located = {};
};

struct peer_links_figures {
  size_t known = 0, up = 0;
  uint64_t renewals = 0; // generations after a node's first, of all nodes
  uint64_t refused = 0;  // handshakes that this node has refused
  uint64_t bytes_sent = 0, bytes_received = 0;
  uint64_t messages_sent = 0, messages_received = 0;
  uint64_t dropped = 0;    // messages for which there was no link, or that were lost with one
  size_t queued_bytes = 0; // at this moment
};

class peer_links final : public actors::peer_sender {
public:
  // Until start(), callers wait in the socket's queue and sent messages are dropped, because actors are
  // created with the links, and start() needs the actors.
  explicit peer_links(peer_links_setup setup);
  // Never waits. Links that were not stopped are dropped as by a crash, when the loop gets to it or ends.
  ~peer_links() override;

  void start(peer_links_hooks hooks); // once
  // Tells the others that this node leaves, closes every link and the socket. `done` is called once, on the loop; after it no
  // hook is called. Once; also without start().
  void stop(std::function<void()> done);

  void send(node_id to, peer::message what) override;
  // Also from the answer of join_cluster: addresses that metadata will confirm later.
  void set_address(node_id node, const std::string& address) override;

  [[nodiscard]] peer_links_figures now() const; // any thread

private:
  class core;
  std::shared_ptr<core> core_;
};

} // namespace pessoa::node
