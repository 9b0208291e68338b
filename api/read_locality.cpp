#include "api/read_locality.hpp"

#include "schema/internal_topics.hpp"

namespace pessoa::api {

actors::read_locality locate_read(const actors::routing_snapshot& routes, node_id self,
                                  const partition_key& key, std::string_view rack,
                                  const std::function<bool(const node_registered&)>& has_listener) {
  if (rack.empty()) return {};
  const auto* topic = routes.find(key.topic);
  const auto* partition = topic != nullptr ? topic->find(key.index) : nullptr;
  if (partition == nullptr || is_internal_topic(topic->name)) return {};
  actors::read_locality out;
  for (const auto id : partition->replicas) {
    const auto found = routes.nodes.find(id);
    if (found == routes.nodes.end() || found->second.registration.rack != rack) continue;
    const auto& node = found->second;
    // A drained node sends its consumers away before it stops, since some clients wait minutes for a dead follower.
    if (id == self) return {.in_rack = !node.marks.drained};
    // If this node has no controller, the followers probably have none either, and would send the client back.
    if (node.linked && !node.marks.drained && !routes.links.isolated && has_listener(node.registration))
      out.nearby.push_back(id);
  }
  return out;
}

} // namespace pessoa::api
