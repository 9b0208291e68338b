// DescribeTopicPartitions: topics in the order of their names, a page of partitions at a time.
#include "kafka/handlers/handlers.hpp"
#include "kafka/handlers/operator_calls.hpp"
#include "schema/internal_topics.hpp"

#include <set>

namespace pessoa::kafka {

namespace {

using partition_page = describe_topic_partitions_response;

constexpr int32_t page_partitions_max = 2000; // Kafka's max.request.partition.size.limit

partition_page::topic::partition describe_one_partition(size_t index, const actors::partition_route& route,
                                                        const std::vector<broker_address>& brokers) {
  partition_page::topic::partition out;
  out.partition_index = static_cast<int32_t>(index);
  out.leader_id = is_among(brokers, route.leader) ? route.leader.value() : -1;
  out.leader_epoch = route.epoch.value();
  out.replica_nodes = broker_ids(route.replicas);
  out.isr_nodes = broker_ids(route.isr);
  // Suspects are Kafka's last known eligible replicas: they have restarted since.
  auto eligible = route.eligible;
  std::erase_if(eligible, [&](node_id node) { return protocol::contains(route.suspect, node); });
  out.eligible_leader_replicas = broker_ids(eligible);
  out.last_known_elr = broker_ids(route.suspect);
  for (auto node : route.replicas)
    if (!is_among(brokers, node)) out.offline_replicas.push_back(node.value());
  return out;
}

answer describe_page(const exchange& x, const describe_topic_partitions_request& asked) {
  const auto routes = x.to().routes();
  const auto brokers = broker_addresses(x, *routes);
  std::set<std::string_view> names;
  for (const auto& topic : asked.topics)
    names.insert(topic.name);
  if (asked.topics.empty())
    for (const auto& [name, id] : routes->by_name)
      if (x.sees_topic(name)) names.insert(name);
  const auto& cursor = asked.cursor;
  const bool is_bad_cursor =
      cursor
      && (cursor->partition_index < 0 || (!asked.topics.empty() && !names.contains(cursor->topic_name)));
  auto room = std::clamp(asked.response_partition_limit, 1, page_partitions_max);
  partition_page out;
  for (auto name : names) {
    if (!is_bad_cursor && cursor && name < cursor->topic_name) continue;
    const auto denied = x.denial_of(api::rights::see_topic, resource_kind::topic, name);
    const auto* topic = is_bad_cursor || denied != 0 ? nullptr : routes->find(name);
    if (topic != nullptr && room == 0) {
      out.next_cursor = {std::string{name}, 0};
      break;
    }
    auto& entry = out.topics.emplace_back();
    entry.name = std::string{name};
    if (topic == nullptr) {
      entry.error_code = denied != 0              ? denied
                         : is_bad_cursor          ? +number::invalid_request
                         : check_topic_name(name) ? +number::unknown_topic_or_partition
                                                  : x.number_of(ec::invalid_topic_name);
      continue;
    }
    entry.topic_id = topic->id;
    entry.is_internal = is_internal_topic(topic->name);
    entry.topic_authorized_operations = x.allowed_of(topic_operations, resource_kind::topic, name);
    auto index = cursor && name == cursor->topic_name ? static_cast<size_t>(cursor->partition_index) : 0;
    for (; index < topic->partitions.size() && room > 0; ++index, --room)
      entry.partitions.push_back(describe_one_partition(index, topic->partitions[index], brokers));
    if (index >= topic->partitions.size()) continue;
    out.next_cursor = {std::string{name}, static_cast<int32_t>(index)};
    break;
  }
  return reply(x, out);
}

} // namespace

template <>
kj::Promise<answer> describe_topic_partitions_handler::handle(exchange x,
                                                              describe_topic_partitions_request asked) {
  if (auto checked = check_partition_count(asked.topics.size()); !checked) return closing(checked.error());
  return in_room(x, [x, asked = std::move(asked)] { return describe_page(x, asked); });
}

} // namespace pessoa::kafka
