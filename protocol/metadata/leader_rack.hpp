// The rack whose replicas lead a topic: its setting leader.rack, or else the nodes' --leader-rack. The default follows from
// the registrations, so every controller finds the same one. docs/internals/protocols/moves.md.
#pragma once

#include "protocol/metadata/metadata_image.hpp"

#include <algorithm>

namespace pessoa::protocol {

// The rack that most nodes name, and of equals the first by name. Nodes that name none do not count, so that it can be set on one
// node after the other. `nodes` are those of an image or of the routes.
template <class Nodes>
[[nodiscard]] std::string default_leader_rack(const Nodes& nodes) {
  std::map<std::string_view, size_t> named;
  for (const auto& [id, node] : nodes)
    if (!node.marks.lost && !node.registration.leader_rack.empty()) ++named[node.registration.leader_rack];
  const auto most = std::ranges::max_element(named, {}, [](const auto& entry) { return entry.second; });
  return most == named.end() ? std::string{} : std::string{most->first};
}

// The nodes in the leader rack of a topic, living or not.
class leader_rack_nodes {
public:
  leader_rack_nodes() = default;
  leader_rack_nodes(const metadata_image& image, const topic_config& settings) {
    const auto rack =
        settings.leader_rack.empty() ? default_leader_rack(image.nodes()) : settings.leader_rack;
    if (rack.empty()) return;
    for (const auto& [id, node] : image.nodes())
      if (node.registration.rack == rack) nodes_.push_back(id);
  }

  [[nodiscard]] bool has(node_id node) const { return contains(nodes_, node); }
  // Whether one of `replicas` is in the rack, beside `except`.
  [[nodiscard]] bool has_any(const std::vector<node_id>& replicas, node_id except = node_id{-1}) const {
    return std::ranges::any_of(replicas, [&](node_id node) { return node != except && has(node); });
  }
  // The order within both parts stays.
  void put_first(std::vector<node_id>& replicas) const {
    std::stable_partition(replicas.begin(), replicas.end(), [&](node_id node) { return has(node); });
  }

private:
  std::vector<node_id> nodes_;
};

} // namespace pessoa::protocol
