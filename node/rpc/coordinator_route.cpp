#include "node/rpc/coordinator_route.hpp"

#include "kafka/handlers/offsets_topic.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/murmur2.hpp"
#include "schema/records/group_records.hpp"

namespace pessoa::node {

namespace {

constexpr duration start_timeout = std::chrono::seconds{2};
constexpr duration poll_interval = std::chrono::milliseconds{10};

partition_id partition_of(const std::string& group, const actors::topic_route& offsets) {
  return partition_of_key(as_bytes(group), static_cast<int32_t>(offsets.partitions.size()));
}

coordinator_route route_in(rpc_caller& caller, const actors::routing_snapshot& routes,
                           const actors::topic_route& offsets, partition_id index,
                           const std::string& subject) {
  if (auto there = caller.leader_elsewhere(offsets.id, index)) return there;
  auto& partition = offsets.partitions[static_cast<size_t>(index.value())];
  if (routes.cut_off(partition))
    return error{ec::not_leader,
                 "this node is cut off from the others, and may no longer be the coordinator of " + subject};
  if (partition.coordinator != nullptr) return std::shared_ptr<other_node>{};
  auto node = routes.nodes.find(partition.leader);
  if (node == routes.nodes.end() || partition.leader == caller.to.self())
    return error{ec::not_leader, "there is no coordinator of " + subject + " yet"};
  return error{ec::not_leader, joined("the coordinator of ", subject, " is node ", partition.leader, " at ",
                                      node->second.registration.rpc)};
}

bool is_starting_here(const front& node, const std::string& group) {
  auto routes = node.routes();
  if (routes->links.isolated) return false;
  auto* offsets = routes->find(offsets_topic);
  if (offsets == nullptr) return true;
  auto& partition = offsets->partitions[static_cast<size_t>(partition_of(group, *offsets).value())];
  return partition.leader == node.self() && partition.coordinator == nullptr && !partition.offline;
}

kj::Promise<coordinator_route> await_coordinator(rpc_caller& caller, const std::string& group,
                                                 instant deadline) {
  if (caller.to.time().now() >= deadline || !is_starting_here(caller.to, group)) {
    auto route = route_to_coordinator(caller, group);
    if (!route) route = error{ec::not_leader, route.error().message}; // also while the topic is unknown here
    return route;
  }
  return caller.to.after(poll_interval).then([&caller, group, deadline] {
    return await_coordinator(caller, group, deadline);
  });
}

} // namespace

coordinator_route route_to_coordinator(rpc_caller& caller, partition_id partition) {
  auto routes = caller.to.routes();
  auto* offsets = routes->find(offsets_topic);
  if (offsets == nullptr || static_cast<size_t>(partition.value()) >= offsets->partitions.size())
    return error{ec::unknown_partition, joined(offsets_topic, " has no partition ", partition)};
  return route_in(caller, *routes, *offsets, partition, joined(offsets_topic, "[", partition, "]"));
}

coordinator_route route_to_coordinator(rpc_caller& caller, const std::string& group) {
  auto routes = caller.to.routes();
  auto subject = "consumer group " + pessoa::quoted(group);
  if (auto* offsets = routes->find(offsets_topic))
    return route_in(caller, *routes, *offsets, partition_of(group, *offsets), subject);
  // A client that follows leaders has seen the topic, so this node is behind.
  if (caller.follows_leaders) return error{ec::not_leader, "there is no coordinator of " + subject + " yet"};
  return error{ec::not_found, "there is no " + subject};
}

kj::Promise<coordinator_route> ensure_coordinator(rpc_caller& caller, std::string group) {
  return kafka::make_offsets_topic(caller.to).then(
      [&caller, group = std::move(group)](result<void> made) -> kj::Promise<coordinator_route> {
        if (!made) return coordinator_route{made.error()};
        return await_coordinator(caller, group, caller.to.time().now() + start_timeout);
      });
}

} // namespace pessoa::node
