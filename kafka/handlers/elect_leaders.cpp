// ElectLeaders: preferred elections, and unclean ones, which are recorded as losses.
#include "kafka/handlers/handlers.hpp"
#include "kafka/handlers/operator_calls.hpp"
#include "schema/limits.hpp"

namespace pessoa::kafka {

namespace {

constexpr int8_t preferred_election = 0, unclean_election = 1;

// As Kafka, the answer to a request for all partitions leaves out those that need no election.
std::vector<elect_leaders_request::topic> partitions_to_elect(const actors::routing_snapshot& routes,
                                                              bool unclean) {
  std::vector<elect_leaders_request::topic> out;
  for (const auto& [name, id] : routes.by_name) {
    elect_leaders_request::topic entry{name, {}};
    const auto& partitions = routes.find(id)->partitions;
    for (size_t i = 0; i < partitions.size(); ++i)
      if (unclean ? partitions[i].leader == node_id{-1}
                  : partitions[i].leader != partitions[i].replicas.front())
        entry.partitions.push_back(static_cast<int32_t>(i));
    if (!entry.partitions.empty()) out.push_back(std::move(entry));
  }
  return out;
}

} // namespace

template <>
kj::Promise<answer> elect_leaders_handler::handle(exchange x, elect_leaders_request asked) {
  auto out = std::make_shared<elect_leaders_response>();
  if (asked.election_type != preferred_election && asked.election_type != unclean_election) {
    out->error_code = +number::invalid_request;
    return reply(x, *out);
  }
  const bool unclean = asked.election_type == unclean_election;
  if (!asked.topic_partitions)
    asked.topic_partitions = partitions_to_elect(*x.to().routes(), unclean);
  else if (auto count = count_partitions(*asked.topic_partitions); !count)
    return closing(count.error());
  std::vector<api::operator_request> requests;
  for (const auto& topic : *asked.topic_partitions) {
    auto& entry = out->results.emplace_back();
    entry.topic = topic.topic;
    const auto name = topic.topic.substr(0, topic_name_bytes_max + 1); // a longer one is no topic's either
    for (auto index : topic.partitions) {
      entry.partitions.emplace_back().partition_id = index;
      requests.emplace_back(elect_leader_request{name, partition_id{index}, unclean});
    }
  }
  return operate_in_turn(x, std::move(requests), x.deadline_of_change(asked.timeout_ms))
      .then([x, out](const std::vector<result<void>>& outcomes) {
        auto next = outcomes.begin();
        for (auto& topic : out->results)
          for (auto& partition : topic.partitions)
            set_outcome(x, *next++, partition);
        return in_room(x, [x, out] { return reply(x, *out); });
      });
}

} // namespace pessoa::kafka
