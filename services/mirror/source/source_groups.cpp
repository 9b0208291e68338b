#include "kafka/messages/describe_groups.hpp"
#include "kafka/messages/find_coordinator.hpp"
#include "kafka/messages/list_groups.hpp"
#include "kafka/messages/offset_fetch.hpp"
#include "schema/topic_config.hpp"
#include "services/mirror/source/source_requests.hpp"

#include <algorithm>

namespace pessoa::mirror {

namespace {

// Before Kafka 3.0 each request is about one group.
constexpr int16_t first_find_coordinator_of_many = 4, first_offset_fetch_of_many = 8;
constexpr size_t groups_per_request = 100;
constexpr int16_t unknown_topic_number = 3, group_not_found_number = 69, unstable_commit_number = 88,
                  unknown_topic_id_number = 100;

using commits_by_group = std::map<std::string, client::result<source_group_offsets>>;

client::error group_refusal(int16_t number, const std::string& group) {
  return source_refusal(number, "group " + pessoa::quoted(group));
}

std::vector<std::vector<std::string>> groups_by_request(const std::vector<std::string>& groups,
                                                        bool takes_many) {
  std::vector<std::vector<std::string>> out;
  for (const auto& group : groups) {
    if (out.empty() || out.back().size() == (takes_many ? groups_per_request : 1)) out.emplace_back();
    out.back().push_back(group);
  }
  return out;
}

// `Answer` is the whole response of the older versions, or one group's part of the newer.
template <class Answer>
client::result<source_group_offsets> commits_in(const Answer& answer, const std::string& group) {
  source_group_offsets out;
  if (answer.error_code == group_not_found_number) return out;
  if (answer.error_code != 0) return group_refusal(answer.error_code, group);
  for (const auto& topic : answer.topics) {
    for (const auto& at : topic.partitions) {
      if (at.error_code == unstable_commit_number)
        out.unstable.emplace_back(topic.name, at.partition_index);
      else if (at.error_code == 0 && at.committed_offset >= 0)
        out.commits.push_back(
            {topic.name, at.partition_index, at.committed_offset, at.metadata.value_or("")});
      else if (at.error_code != 0 && at.error_code != unknown_topic_number
               && at.error_code != unknown_topic_id_number)
        return group_refusal(at.error_code, group);
    }
  }
  return out;
}

// Groups for which the source names none get their error in `out`.
client::result<std::map<int32_t, std::vector<std::string>>>
groups_by_coordinator(source_brokers& brokers, const std::vector<std::string>& groups,
                      commits_by_group& out) {
  PESSOA_TRY(const auto connection, brokers.borrow_any());
  const bool takes_many =
      connection->version(kafka::api_key::find_coordinator) >= first_find_coordinator_of_many;
  std::map<int32_t, std::vector<std::string>> found;
  const auto note = [&](const std::string& group, int16_t number, int32_t broker) {
    if (number == 0)
      found[broker].push_back(group);
    else
      out.emplace(group, group_refusal(number, group));
  };
  for (const auto& some : groups_by_request(groups, takes_many)) {
    kafka::find_coordinator_request request;
    if (takes_many)
      request.coordinator_keys = some;
    else
      request.key = some.front();
    PESSOA_TRY(const auto answer,
               connection->call<kafka::find_coordinator_response>(request, brokers.deadline()));
    if (!takes_many) note(some.front(), answer.error_code, answer.node_id);
    for (const auto& entry : answer.coordinators)
      note(entry.key, entry.error_code, entry.node_id);
  }
  return found;
}

client::result<void> fetch_commits_at(source_brokers& brokers, int32_t coordinator,
                                      const std::vector<std::string>& groups, bool require_stable,
                                      commits_by_group& out) {
  PESSOA_TRY(const auto connection, brokers.borrow(coordinator, broker_use::others));
  const bool takes_many = connection->version(kafka::api_key::offset_fetch) >= first_offset_fetch_of_many;
  for (const auto& some : groups_by_request(groups, takes_many)) {
    kafka::offset_fetch_request request;
    request.require_stable = require_stable;
    if (takes_many) {
      for (const auto& name : some) {
        auto& group = request.groups.emplace_back();
        group.group_id = name;
        group.topics.reset();
      }
    } else {
      request.group_id = some.front();
      request.topics.reset();
    }
    PESSOA_TRY(const auto answer,
               connection->call<kafka::offset_fetch_response>(request, brokers.deadline()));
    if (!takes_many) out.emplace(some.front(), commits_in(answer, some.front()));
    for (const auto& group : answer.groups)
      out.emplace(group.group_id, commits_in(group, group.group_id));
  }
  return {};
}

// Before version 4, ListGroups has no states.
client::result<void> add_group_states(broker_connection& connection, source_brokers& brokers,
                                      kafka::list_groups_response& listed) {
  constexpr int16_t first_list_with_states = 4, group_denied_number = 30;
  if (connection.version(kafka::api_key::list_groups) >= first_list_with_states) return {};
  if (!connection.offers(kafka::api_key::describe_groups))
    return source_error(ec::unsupported_version,
                        connection.name() + " offers neither ListGroups 4 nor DescribeGroups");
  std::vector<std::string> names;
  names.reserve(listed.groups.size());
  for (const auto& group : listed.groups)
    names.push_back(group.group_id);
  std::map<std::string, std::string> states;
  for (auto& some : groups_by_request(names, true)) {
    kafka::describe_groups_request request;
    request.groups = std::move(some);
    PESSOA_TRY(const auto answer,
               connection.call<kafka::describe_groups_response>(request, brokers.deadline()));
    for (const auto& group : answer.groups) {
      // The offsets of a group that is denied are denied too, and that is reported.
      if (group.error_code == 0)
        states[group.group_id] = group.group_state;
      else if (group.error_code != group_denied_number && group.error_code != group_not_found_number)
        return group_refusal(group.error_code, group.group_id);
    }
  }
  for (auto& group : listed.groups)
    group.group_state = states[group.group_id];
  return {};
}

} // namespace

client::result<std::vector<source_group>> list_source_groups(source_brokers& brokers) {
  PESSOA_TRY(const auto now, brokers.metadata(std::vector<std::string>{"__consumer_offsets"}));
  // No broker would list the groups of a partition without a leader.
  for (const auto& topic : now.topics)
    if (std::ranges::any_of(topic.partitions, [](const auto& partition) { return partition.leader < 0; }))
      return source_error(ec::leader_not_available, "some groups of the source have no coordinator");
  std::map<std::string, source_group> found;
  for (const auto& [broker, address] : now.brokers) {
    PESSOA_TRY(const auto connection, brokers.borrow(broker, broker_use::others));
    PESSOA_TRY(auto answer, connection->call<kafka::list_groups_response>(kafka::list_groups_request{},
                                                                          brokers.deadline()));
    if (answer.error_code != 0) return source_refusal(answer.error_code, "the list of groups");
    PESSOA_CHECK(add_group_states(*connection, brokers, answer));
    for (const auto& group : answer.groups)
      found[group.group_id] = {group.group_id, group.protocol_type,
                               !group.group_state.empty() && group.group_state != "Empty"
                                   && group.group_state != "Dead"};
  }
  std::vector<source_group> out;
  out.reserve(found.size());
  for (auto& [name, group] : found)
    out.push_back(std::move(group));
  return out;
}

std::vector<client::result<source_group_offsets>>
fetch_source_commits(source_brokers& brokers, const std::vector<std::string>& groups, bool require_stable) {
  if (groups.empty()) return {};
  commits_by_group found;
  const auto coordinators = groups_by_coordinator(brokers, groups, found);
  if (!coordinators) return {groups.size(), coordinators.error()};
  for (const auto& [coordinator, its_groups] : *coordinators)
    if (const auto fetched = fetch_commits_at(brokers, coordinator, its_groups, require_stable, found);
        !fetched)
      for (const auto& group : its_groups)
        found.emplace(group, fetched.error());
  std::vector<client::result<source_group_offsets>> out;
  for (const auto& group : groups)
    out.push_back(found.contains(group)
                      ? found.at(group)
                      : source_error(ec::leader_not_available, "group " + pessoa::quoted(group)
                                                                   + " is missing in the source's answer"));
  return out;
}

} // namespace pessoa::mirror
