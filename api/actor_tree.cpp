#include "api/actor_tree.hpp"

#include "schema/internal_topics.hpp"

namespace pessoa::api {

namespace {

node_id unless_self(node_id node, node_id self) { return node == self ? node_id{-1} : node; }

bool runs_with_bucket(const actors::routing_snapshot& routes, node_id self) {
  const auto node = routes.nodes.find(self);
  return node != routes.nodes.end() && !node->second.registration.bucket.value_or("").empty();
}

std::vector<actor_entry> node_level_actors(const actors::routing_snapshot& routes, node_id self) {
  std::vector<actor_entry> out{{"supervisor", 0}, {"gateway", 1}};
  out.push_back({.role = "controller", .depth = 1, .other_node = unless_self(routes.controller, self)});
  for (const auto& [id, node] : routes.nodes)
    if (id != self && node.linked) out.push_back({.role = "peer", .depth = 2, .other_node = id});
  if (runs_with_bucket(routes, self)) out.push_back({"bucket", 1});
  out.push_back({"broker", 1});
  return out;
}

// The member actors of a queue are those of its workers, which the dispatcher monitors. Returns the members of other groups.
std::map<std::string, size_t> without_workers(std::map<std::string, size_t> members,
                                              const actors::routing_snapshot& routes) {
  for (const auto& [queue, handle] : routes.dispatchers)
    members.erase(queue);
  return members;
}

void add_dispatchers(std::vector<actor_entry>& out, const actors::routing_snapshot& routes,
                     const std::map<std::string, size_t>& members) {
  for (const auto& [queue, handle] : routes.dispatchers) {
    out.push_back({.role = "dispatcher", .depth = 2, .group = queue});
    if (const auto workers = members.find(queue); workers != members.end())
      out.push_back({.role = "member", .depth = 3, .group = queue, .count = workers->second});
  }
}

void add_partition_actors(std::vector<actor_entry>& out, const actors::topic_route& topic, size_t index,
                          node_id self, bool has_bucket, const std::map<std::string, size_t>& members) {
  const auto& route = topic.partitions[index];
  const partition_id partition{static_cast<int32_t>(index)};
  out.push_back({"replica", 2, topic.name, partition, route.epoch, unless_self(route.leader, self)});
  if (route.local != nullptr) out.push_back({"leader", 3, topic.name, partition, route.epoch});
  if (route.local != nullptr && has_bucket && !is_internal_topic(topic.name))
    out.push_back({"archiver", 4, topic.name, partition, route.epoch});
  if (route.is_coordinated_here()) out.push_back({"coordinator", 2, topic.name, partition, route.epoch});
  if (route.coordinator == nullptr) return;
  for (const auto& [group, count] : members)
    if (partition_of_group(group, topic.partitions.size()) == partition)
      out.push_back({.role = "member", .depth = 3, .group = group, .count = count});
}

} // namespace

actor_page list_actors(const actors::routing_snapshot& routes, node_id self,
                       const std::map<std::string, size_t>& members, const actor_cursor& from,
                       size_t entries_max) {
  actor_page page;
  if (from.topic.empty()) {
    page.actors = node_level_actors(routes, self);
    add_dispatchers(page.actors, routes, members);
  }
  const auto group_members = without_workers(members, routes);
  const bool has_bucket = runs_with_bucket(routes, self);
  for (const auto& [name, id] : routes.by_name) {
    if (name < from.topic) continue;
    const auto& topic = *routes.find(id);
    for (size_t i = name == from.topic ? from.partition : 0; i < topic.partitions.size(); ++i) {
      if (topic.partitions[i].hosted == nullptr) continue;
      if (page.actors.size() >= entries_max) {
        page.next = actor_cursor{name, i};
        return page;
      }
      add_partition_actors(page.actors, topic, i, self, has_bucket, group_members);
    }
  }
  return page;
}

} // namespace pessoa::api
