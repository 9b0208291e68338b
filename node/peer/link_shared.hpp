// The state that the loops of a node's links share. It outlives every connection.
#pragma once

#include "node/peer/frame_stream.hpp"

#include <atomic>
#include <map>
#include <shared_mutex>

namespace pessoa::node {

class data_outlet;
class doorkeeper;

struct link_shared {
  peer_limits limits;
  peer_traffic traffic;
  std::atomic<uint64_t> renewals{0}, refused{0}, dropped{0};
  std::atomic<size_t> known{0}, up{0};
  doorkeeper* door = nullptr; // on the link's loop; null when the room has gone

  std::shared_mutex outlets_mutex;
  std::map<node_id, std::shared_ptr<data_outlet>> outlets; // of whole links, on a node with data loops
};

} // namespace pessoa::node
