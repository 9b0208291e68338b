#include "api/groups.hpp"

#include "schema/cut_offsets.hpp"
#include "schema/error_reasons.hpp"
#include "schema/internal_topics.hpp"
#include "schema/records/consumer_assignment.hpp"

namespace pessoa::api {

namespace {

using outcome = result<protocol::group_answer>;

error no_group(const std::string& group) {
  return {ec::not_found, "there is no consumer group " + pessoa::quoted(group)};
}

error has_members(const std::string& group, const char* change) {
  return {ec::invalid_argument,
          "consumer group " + pessoa::quoted(group) + " has members: stop them before " + change};
}

error is_queue(const std::string& group) {
  return {ec::invalid_argument,
          pessoa::quoted(group)
              + " is a queue (a share group), not a consumer group: reset it with pessoa queue seek",
          error_reason::group_is_queue};
}

result<void> check_deletion(const protocol::offsets_deleted& done, const std::string& group,
                            const std::string& topic) {
  if (done.error == protocol::group_error::group_id_not_found) return no_group(group);
  if (done.error != protocol::group_error::none) return has_members(group, "its offsets are deleted");
  if (done.partitions.empty())
    return error{ec::not_found, "consumer group " + pessoa::quoted(group) + " has no offsets in topic "
                                    + pessoa::quoted(topic)};
  if (done.partitions.front() == protocol::group_error::none) return {};
  return error{ec::invalid_argument, "members of consumer group " + pessoa::quoted(group)
                                         + " subscribe to topic " + pessoa::quoted(topic)
                                         + ": stop them before its offsets are deleted"};
}

} // namespace

std::optional<group_partition> find_group_partition(const actors::routing_snapshot& routes,
                                                    std::string_view group, std::string_view internal_topic) {
  auto* topic = routes.find(internal_topic);
  if (topic == nullptr) return std::nullopt;
  auto index = partition_of_group(group, topic->partitions.size());
  return group_partition{{topic->id, index}, topic->find(index)};
}

result<void> resolve_offsets(std::vector<protocol::offset_to_commit>& offsets,
                             const actors::routing_snapshot& routes) {
  for (auto& offset : offsets) {
    auto& at = offset.partition;
    auto* topic = at.topic.is_nil() ? routes.find(offset.topic) : routes.find(at.topic);
    auto* partition = topic != nullptr ? topic->find(at.index) : nullptr;
    if (partition == nullptr)
      return error{ec::unknown_partition,
                   "there is no partition " + offset.topic + "-" + std::to_string(at.index.value())};
    at.topic = topic->id;
    offset.topic = topic->name;
    // An epoch that does not exist yet would keep every later reader away.
    offset.epoch = std::min(offset.epoch, partition->epoch);
  }
  return {};
}

std::vector<std::pair<std::string, int32_t>> unassigned_partitions(const protocol::group_description& group,
                                                                   const actors::routing_snapshot& routes) {
  // In other groups the coordinator assigns, and follows every change of the topics.
  if (group.type != protocol::group_type::classic || group.state != "Stable"
      || group.protocol_type != "consumer")
    return {};
  std::set<std::string> subscribed;
  std::set<std::pair<std::string, int32_t>> assigned;
  for (const auto& member : group.members) {
    const auto subscription = read_consumer_subscription(member.metadata).value_or(consumer_subscription{});
    const auto assignment =
        member.assignment.empty() ? partitions_by_topic{} : read_consumer_assignment(member.assignment);
    if (!assignment) return {};
    subscribed.insert(subscription.topics.begin(), subscription.topics.end());
    for (const auto& [topic, partitions] : *assignment)
      for (const auto index : partitions)
        assigned.emplace(topic, index);
  }
  std::vector<std::pair<std::string, int32_t>> out;
  for (const auto& name : subscribed) {
    const auto* topic = routes.find(name);
    for (int32_t index = 0; topic != nullptr && std::cmp_less(index, topic->partitions.size()); ++index)
      if (!assigned.contains({name, index})) out.emplace_back(name, index);
  }
  return out;
}

kj::Promise<result<group_report>> describe_group(front& node, const std::string& group) {
  auto asked = kj::heapArrayBuilder<kj::Promise<outcome>>(2);
  asked.add(node.ask_group(group, protocol::describe_group{group}));
  asked.add(node.ask_group(group, protocol::fetch_offsets{group, std::nullopt}));
  return kj::joinPromises(asked.finish())
      .then([&node, group](kj::Array<outcome> answers) -> result<group_report> {
        for (auto& answer : answers)
          if (!answer) return answer.error();
        group_report out{std::get<protocol::group_description>(std::move(*answers[0])), {}};
        if (out.group.state == "Dead") return no_group(group);
        auto routes = node.routes();
        for (auto& offset : std::get<protocol::offsets_fetched>(*answers[1]).offsets)
          if (auto* topic = routes->find(offset.partition.topic))
            out.offsets.emplace(std::pair{topic->name, offset.partition.index.value()}, offset);
        out.unassigned = unassigned_partitions(out.group, *routes);
        return out;
      });
}

kj::Promise<result<void>> delete_group(front& node, const std::string& group) {
  return node.ask_group(group, protocol::delete_group{group}).then([group](outcome done) -> result<void> {
    if (!done) return done.error();
    auto why = std::get<protocol::group_acknowledged>(*done).error;
    if (why == protocol::group_error::group_id_not_found) return no_group(group);
    if (why == protocol::group_error::coordinator_load_in_progress)
      return error{ec::overloaded, "the coordinator has not heard of this queue's workers yet"};
    if (why != protocol::group_error::none) return has_members(group, "it is deleted");
    return {};
  });
}

kj::Promise<result<void>> delete_group_offsets(front& node, const std::string& group,
                                               const std::string& topic) {
  auto routes = node.routes();
  auto found = routes->topic_named(topic);
  if (!found) return result<void>{found.error()};
  return node.ask_group(group, protocol::fetch_offsets{group, std::nullopt})
      .then([&node, group, topic, id = (*found)->id](outcome fetched) -> kj::Promise<result<void>> {
        if (!fetched) return result<void>{fetched.error()};
        protocol::delete_offsets request{group, {}};
        for (auto& offset : std::get<protocol::offsets_fetched>(*fetched).offsets)
          if (offset.partition.topic == id) request.partitions.emplace_back(topic, offset.partition);
        return node.ask_group(group, std::move(request)).then([group, topic](outcome done) -> result<void> {
          if (!done) return done.error();
          return check_deletion(std::get<protocol::offsets_deleted>(*done), group, topic);
        });
      });
}

kj::Promise<result<void>> seek_group(front& node, const std::string& group,
                                     std::vector<protocol::offset_to_commit> offsets) {
  // Only Kafka's clients may commit without a name: here it is more likely an unset variable.
  if (group.empty())
    return result<void>{ec::invalid_argument, "the name of the consumer group is empty: give one"};
  if (auto known = resolve_offsets(offsets, *node.routes()); !known) return known;
  for (const auto routes = node.routes(); const auto& each : offsets)
    if (const auto* topic = routes->find(each.partition.topic);
        topic != nullptr && cut_group_of(topic->config.ownership.owner) == group)
      return result<void>{ec::invalid_argument,
                          "group " + pessoa::quoted(group) + " writes topic " + pessoa::quoted(topic->name)
                              + ", and has no position in it: name a group that reads it"};
  protocol::commit_offsets request;
  request.group = group;
  request.offsets = std::move(offsets);
  return node.ask_group(group, std::move(request)).then([group](outcome done) -> result<void> {
    if (!done) return done.error();
    for (auto why : std::get<protocol::offsets_committed>(*done).offsets) {
      if (why == protocol::group_error::group_id_not_found) return is_queue(group);
      if (why != protocol::group_error::none) return has_members(group, "its offsets are reset");
    }
    return {};
  });
}

} // namespace pessoa::api
