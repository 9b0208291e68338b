// The replicas that a partition lacks until a node has copied them. Readiness, health and the check whether a node can
// stop share these rules. docs/internals/protocols/moves.md.
#pragma once

#include "protocol/metadata/metadata_image.hpp"

#include <map>
#include <span>
#include <string>
#include <vector>

namespace pessoa::protocol {

// Whether `newer` has joined at the peer address of `older`, and so takes over its replicas and its vote.
[[nodiscard]] bool replaces(const node_registered& newer, const node_registered& older);

// The nodes that `node` replaces. `nodes` maps ids to the nodes of a metadata image or of a routing snapshot.
template <class Nodes>
[[nodiscard]] std::vector<node_id> predecessors_of(node_id node, const Nodes& nodes) {
  std::vector<node_id> out;
  const auto own = nodes.find(node);
  if (own == nodes.end()) return out;
  for (const auto& [id, other] : nodes)
    if (replaces(own->second.registration, other.registration)) out.push_back(id);
  return out;
}

// Each node that is not fenced, with the nodes that it replaces.
using predecessor_map = std::map<node_id, std::vector<node_id>>;

template <class Nodes>
[[nodiscard]] predecessor_map predecessors_of_running(const Nodes& nodes) {
  predecessor_map out;
  for (const auto& [id, node] : nodes)
    if (!node.fenced) out.emplace(id, predecessors_of(id, nodes));
  return out;
}

// A view of a partition's lists. `target` and `adding` are empty unless it moves.
struct replica_lists {
  std::span<const node_id> replicas, isr, target, adding;
};

// Whether the partition lacks an in-sync replica until `node` has copied it. A move that only balances does not count:
// the old replica stays in sync until the new one is.
[[nodiscard]] bool awaits_copy(const replica_lists& partition, node_id node,
                               std::span<const node_id> predecessors);
// The running nodes for which that holds.
[[nodiscard]] std::vector<node_id> copying_nodes(const replica_lists& partition,
                                                 const predecessor_map& running);

// "the replica on node 4 is still being copied"
[[nodiscard]] std::string describe_copies(const std::vector<node_id>& copying);

} // namespace pessoa::protocol
