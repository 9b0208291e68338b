// The report behind `pessoa cluster moves`: the partitions that move, how far they are, and what they wait for.
#pragma once

#include "api/front.hpp"
#include "api/other_nodes.hpp"

namespace pessoa::api {

inline constexpr size_t listed_moves_max = 1000;

struct move_status {
  std::string topic;
  partition_key key;
  std::vector<node_id> replicas, target;
  std::string reason;
  std::string waits_for; // empty: it runs
  // Estimated from offsets; -1: the leader has not answered.
  int64_t bytes_copied = -1, bytes_left = -1;
};

struct removal_status {
  node_id node;
  size_t replicas = 0;
  std::string waits_for; // empty: only for its moves
};

struct load_move_status {
  std::string topic;
  moved_for_load move;
};

struct move_report {
  std::vector<move_status> moves; // running ones first; at most listed_moves_max
  size_t total = 0;
  std::vector<removal_status> removals;
  moves_configured settings;
  bool balancing = false;                   // more is about to be planned
  std::vector<load_move_status> load_moves; // the newest first, finished or not
};

// Without bytes, `balancing` and `load_moves`.
[[nodiscard]] move_report list_moves(const actors::routing_snapshot& routes);
// Asks the controller, and the leaders of the listed partitions. Errors: those of front::operate.
kj::Promise<result<move_report>> gather_moves(front& node, other_nodes& others);

} // namespace pessoa::api
