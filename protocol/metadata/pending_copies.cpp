#include "protocol/metadata/pending_copies.hpp"

#include "protocol/metadata/operator_decision.hpp"

#include <algorithm>

namespace pessoa::protocol {

bool replaces(const node_registered& newer, const node_registered& older) {
  return newer.node > older.node && !older.peer.empty() && newer.peer == older.peer;
}

bool awaits_copy(const replica_lists& partition, node_id node, std::span<const node_id> predecessors) {
  const auto is_in = [node](std::span<const node_id> list) {
    return std::ranges::find(list, node) != list.end();
  };
  if (is_in(partition.replicas)) return false;
  const auto planned = partition.target.empty() ? partition.replicas : partition.target;
  // The controller plans the move a moment after the node has registered.
  if (std::ranges::find_first_of(planned, predecessors) != planned.end()) return true;
  return (is_in(planned) || is_in(partition.adding))
         && partition.isr.size() < std::max(planned.size(), partition.replicas.size());
}

std::vector<node_id> copying_nodes(const replica_lists& partition, const predecessor_map& running) {
  std::vector<node_id> out;
  for (const auto& [node, predecessors] : running)
    if (awaits_copy(partition, node, predecessors)) out.push_back(node);
  return out;
}

std::string describe_copies(const std::vector<node_id>& copying) {
  return copying.size() == 1 ? "the replica on " + node_names(copying) + " is still being copied"
                             : "the replicas on " + node_names(copying) + " are still being copied";
}

} // namespace pessoa::protocol
