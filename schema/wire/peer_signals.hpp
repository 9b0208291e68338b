// The links' own messages, beside those that they carry: plain values.
#pragma once

#include "schema/base/result.hpp"
#include "schema/ids.hpp"
#include "schema/records/peer_messages.hpp"

#include <map>
#include <string>
#include <variant>
#include <vector>

namespace pessoa::wire {

inline constexpr size_t peers_known_max = 1'000; // told in one handshake

// Where nodes are reached, as far as the speaker knows.
using peer_addresses = std::map<node_id, std::string>;

// The first word of a connection. A directory that belongs to no cluster yet has neither cluster nor node.
struct link_hello {
  uint16_t version_min = 1, version_max = 1;
  cluster_id cluster;
  node_id node{-1};
  directory_id directory;
  uint64_t process = 0;
  node_id to{-1}; // that is expected here; -1: any
  peer::lane lane = peer::lane::control;
  uint64_t generation = 0; // of the caller's link
  std::string address;     // at which the caller is reached
  peer_addresses known;
  bool forming = false; // an empty directory with --new and --join
  bool founder = false; // ... that is the first of its list, and may found a cluster on the answer
  friend bool operator==(const link_hello&, const link_hello&) = default;
};
struct link_welcome {
  uint16_t version = 1; // in use from now on
  node_id node{-1};
  directory_id directory;
  uint64_t process = 0;
  uint64_t window = 0; // bytes that may be sent and not let go of
  peer_addresses known;
  uint64_t generation = 0; // of the answering node's own link: its connections of earlier ones have ended
  friend bool operator==(const link_welcome&, const link_welcome&) = default;
};
struct link_refused {
  error why;
  friend bool operator==(const link_refused&, const link_refused&) = default;
};
// The id of a node that joins.
struct link_joined {
  cluster_id cluster;
  node_id node{-1};
  peer_addresses known;
  friend bool operator==(const link_joined&, const link_joined&) = default;
};
// The answer of an empty directory to a `forming` one.
struct link_empty {
  uint64_t process = 0;
  std::vector<std::string> list; // of its --join
  friend bool operator==(const link_empty&, const link_empty&) = default;
};
struct link_heartbeat {
  uint64_t number = 0;
  friend bool operator==(const link_heartbeat&, const link_heartbeat&) = default;
};
struct link_heartbeat_answer {
  uint64_t number = 0;
  friend bool operator==(const link_heartbeat_answer&, const link_heartbeat_answer&) = default;
};
// Bytes of this connection that the receiver has let go of, since its beginning.
struct link_credit {
  uint64_t released = 0;
  friend bool operator==(const link_credit&, const link_credit&) = default;
};

using link_signal = std::variant<link_hello, link_welcome, link_refused, link_joined, link_heartbeat,
                                 link_heartbeat_answer, link_credit, link_empty>;

} // namespace pessoa::wire
