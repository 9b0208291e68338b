// ListPartitionReassignments: every partition with a target, also one that the cluster has set itself.
#include "kafka/handlers/handlers.hpp"
#include "kafka/handlers/operator_calls.hpp"

#include <set>

namespace pessoa::kafka {

namespace {

using reassignments = list_partition_reassignments_response;

void add_reassignments(const actors::topic_route& topic, const std::set<int32_t>* wanted,
                       reassignments& out) {
  reassignments::topic entry{topic.name, {}};
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    const auto& now = topic.partitions[i];
    const auto index = static_cast<int32_t>(i);
    if (now.move == nullptr || (wanted != nullptr && !wanted->contains(index))) continue;
    auto adding = now.move->target, removing = now.replicas, all = now.move->target;
    std::erase_if(adding, [&](node_id node) { return protocol::contains(now.replicas, node); });
    std::erase_if(removing, [&](node_id node) { return protocol::contains(now.move->target, node); });
    all.insert(all.end(), removing.begin(), removing.end());
    entry.partitions.push_back({index, broker_ids(all), broker_ids(adding), broker_ids(removing)});
  }
  if (!entry.partitions.empty()) out.topics.push_back(std::move(entry));
}

answer list_reassignments(const exchange& x, const list_partition_reassignments_request& asked) {
  const auto routes = x.to().routes();
  reassignments out;
  if (!asked.topics) {
    for (const auto& [name, id] : routes->by_name)
      add_reassignments(*routes->find(id), nullptr, out);
    return reply(x, out);
  }
  std::map<std::string_view, std::set<int32_t>> wanted;
  for (const auto& topic : *asked.topics)
    wanted[topic.name].insert(topic.partition_indexes.begin(), topic.partition_indexes.end());
  for (const auto& [name, partitions] : wanted)
    if (const auto* topic = routes->find(name)) add_reassignments(*topic, &partitions, out);
  return reply(x, out);
}

} // namespace

template <>
kj::Promise<answer> list_partition_reassignments_handler::handle(exchange x,
                                                                 list_partition_reassignments_request asked) {
  return in_room(x, [x, asked = std::move(asked)] { return list_reassignments(x, asked); });
}

} // namespace pessoa::kafka
