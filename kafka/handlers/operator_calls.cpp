#include "kafka/handlers/operator_calls.hpp"

#include "schema/base/joined.hpp"
#include "schema/limits.hpp"

namespace pessoa::kafka {

namespace {

struct operator_turns {
  exchange x;
  std::vector<api::operator_request> requests;
  instant deadline;
  std::vector<result<void>> outcomes;
};

// A request for an unknown topic is answered here: its name may be of any length.
result<void> check_turn(const operator_turns& turns, const api::operator_request& request) {
  if (turns.x.to().time().now() >= turns.deadline)
    return error{ec::timed_out, "nothing was changed: the request timed out in the queue"};
  const auto routes = turns.x.to().routes();
  if (const auto* move = std::get_if<move_partition_request>(&request))
    PESSOA_CHECK(routes->topic_named(move->topic));
  if (const auto* elect = std::get_if<elect_leader_request>(&request))
    PESSOA_CHECK(routes->topic_named(elect->topic));
  return {};
}

kj::Promise<void> take_next_turn(const std::shared_ptr<operator_turns>& turns) {
  while (turns->outcomes.size() < turns->requests.size()) {
    auto& request = turns->requests[turns->outcomes.size()];
    if (auto checked = check_turn(*turns, request); !checked) {
      turns->outcomes.push_back(std::move(checked));
      continue;
    }
    return turns->x.to().operate(std::move(request)).then([turns](result<controller_outcome> done) {
      turns->outcomes.push_back(done ? result<void>{} : done.error());
      return take_next_turn(turns);
    });
  }
  return kj::READY_NOW;
}

} // namespace

kj::Promise<std::vector<result<void>>>
operate_in_turn(exchange x, std::vector<api::operator_request> requests, instant deadline) {
  auto turns =
      std::make_shared<operator_turns>(operator_turns{std::move(x), std::move(requests), deadline, {}});
  return take_next_turn(turns).then([turns] { return std::move(turns->outcomes); });
}

result<std::vector<node_id>> replica_list(const std::vector<int32_t>& brokers) {
  if (brokers.size() > replicas_per_partition_max)
    return error{ec::invalid_replica_assignment, joined(brokers.size(), " replicas are named; at most ",
                                                        replicas_per_partition_max, " are allowed")};
  std::vector<node_id> out;
  out.reserve(brokers.size());
  for (auto id : brokers)
    out.emplace_back(id);
  return out;
}

std::vector<int32_t> broker_ids(const std::vector<node_id>& nodes) {
  std::vector<int32_t> out;
  out.reserve(nodes.size());
  for (auto node : nodes)
    out.push_back(node.value());
  return out;
}

} // namespace pessoa::kafka
