#include "simulations/run/targets.hpp"

#include "actors/routing.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/murmur2.hpp"
#include "schema/records/group_records.hpp"

#include <algorithm>

namespace pessoa::sim {

namespace {

using routes_ptr = std::shared_ptr<const actors::routing_snapshot>;

error missing(std::string why) { return {ec::not_found, std::move(why)}; }

// Null when no node runs.
routes_ptr newest_routes(world& in) {
  routes_ptr newest;
  for (auto& node : in.nodes()) {
    if (node.environment() == nullptr) continue;
    auto routes = node.environment()->routes->load();
    if (!newest || routes->index > newest->index) newest = std::move(routes);
  }
  return newest;
}

// A deposed controller may not know it yet, so the one that most nodes name counts.
node_id controller_of(world& in) {
  std::map<node_id, int> named;
  for (auto& node : in.nodes())
    if (auto* env = node.environment(); env != nullptr && env->metadata_leader.load() != node_id{-1})
      ++named[env->metadata_leader.load()];
  auto most =
      std::max_element(named.begin(), named.end(), [](auto& a, auto& b) { return a.second < b.second; });
  return most == named.end() ? node_id{-1} : most->first;
}

result<const actors::partition_route*> partition_of(const actors::routing_snapshot& routes,
                                                    const target& who) {
  if (who.is == target::kind::coordinator) {
    auto* topic = routes.find(offsets_topic);
    if (topic == nullptr)
      return missing("no consumer group has joined yet; a scenario needs workload = { group_members = 2 }");
    auto index = partition_of_key(as_bytes(who.name), static_cast<int32_t>(topic->partitions.size()));
    return &topic->partitions[static_cast<size_t>(index.value())];
  }
  auto* topic = routes.find(who.name);
  if (topic == nullptr) {
    std::vector<std::string_view> names;
    for (auto& [id, known] : routes.topics)
      names.emplace_back(known->name);
    std::sort(names.begin(), names.end());
    return missing(unknown_name("topic", who.name, names));
  }
  if (static_cast<size_t>(who.number) >= topic->partitions.size())
    return missing(joined("the last partition of ", who.name, " is ", topic->partitions.size() - 1));
  return &topic->partitions[static_cast<size_t>(who.number)];
}

result<node_id> id_of(world& in, const target& who) {
  if (who.is == target::kind::node) return node_id{who.number};
  auto routes = newest_routes(in);
  if (!routes) return missing("no node is running");
  if (who.is == target::kind::controller) {
    auto id = controller_of(in);
    if (id == node_id{-1}) return missing("the cluster has no controller");
    return id;
  }
  PESSOA_TRY(auto* partition, partition_of(*routes, who));
  if (partition->leader == node_id{-1}) return missing("the partition has no leader");
  if (who.is != target::kind::follower) return partition->leader;
  for (auto* candidates : {&partition->isr, &partition->replicas})
    for (auto id : *candidates)
      if (id != partition->leader) return id;
  return missing("the partition has only one replica");
}

std::string current_roles(world& in, const node_place& node) {
  constexpr size_t listed_max = 3;
  auto routes = newest_routes(in);
  if (!routes || in.nodes().size() == 1 || node.id() == node_id{-1}) return {};
  std::set<std::string> led;
  for (auto& [id, topic] : routes->topics)
    for (size_t i = 0; i < topic->partitions.size(); ++i)
      if (topic->partitions[i].leader == node.id()) led.insert(joined(topic->name, "/", i));
  std::string roles = controller_of(in) == node.id() ? "controller" : "";
  if (led.empty()) return roles;
  roles += roles.empty() ? "leader of " : " and leader of ";
  if (led.size() > listed_max) return joined(roles, led.size(), " partitions");
  for (auto& name : led)
    roles += (name == *led.begin() ? "" : ", ") + name;
  return roles;
}

result<std::vector<node_place*>> nodes_at_site(world& in, const std::string& rack) {
  std::vector<node_place*> found;
  std::set<std::string_view> racks;
  for (auto& node : in.nodes()) {
    if (node.settings().rack == rack) found.push_back(&node);
    if (!node.settings().rack.empty()) racks.insert(node.settings().rack);
  }
  if (!found.empty()) return found;
  if (racks.empty()) return missing("the cluster has no sites; name them in its 'sites'");
  return missing(unknown_name("site", rack, {racks.begin(), racks.end()}));
}

} // namespace

result<std::vector<node_place*>> resolve(world& in, const target& who) {
  if (who.drawn != nullptr) return std::vector{who.drawn};
  if (who.is == target::kind::site) return nodes_at_site(in, who.name);
  std::vector<node_place*> all;
  for (auto& node : in.nodes())
    all.push_back(&node);
  if (who.is == target::kind::all) return all;
  PESSOA_TRY(auto id, id_of(in, who));
  std::string ids;
  for (auto* node : all) {
    if (node->id() == id) return std::vector{node};
    if (node->id() != node_id{-1}) ids += joined(ids.empty() ? "" : ", ", node->id());
  }
  return missing("the nodes of the cluster are " + ids);
}

std::string role_of(world& in, const node_place& node, const target& who) {
  switch (who.is) {
  case target::kind::leader:
    return joined("leader of ", who.name, "/", who.number);
  case target::kind::follower:
    return joined("follower of ", who.name, "/", who.number);
  case target::kind::controller:
    return "controller";
  case target::kind::coordinator:
    return "coordinator of " + who.name;
  case target::kind::site:
    return "at site " + who.name;
  case target::kind::node:
  case target::kind::all:
    break;
  }
  return current_roles(in, node);
}

target target_of(node_place& node) { return {target::kind::node, node.id().value(), {}, &node}; }

} // namespace pessoa::sim
