#include "api/moves.hpp"

#include "api/replica_statuses.hpp"
#include "protocol/metadata/loss_remedies.hpp"
#include "schema/base/joined.hpp"

#include <kj/vector.h>

#include <algorithm>

namespace pessoa::api {

namespace {

const char* reason_name(move_reason reason) {
  constexpr const char* names[] = {"none", "repair", "removal", "request", "resize", "balance"};
  return names[static_cast<size_t>(reason)];
}

std::vector<node_id> missing_nodes(const std::vector<node_id>& replicas, std::vector<node_id> target) {
  std::erase_if(target, [&](node_id node) { return protocol::contains(replicas, node); });
  return target;
}

// Empty if the node can take a replica.
std::string obstacle_at(node_id id, const actors::routing_snapshot& routes) {
  const auto& node = routes.nodes.at(id);
  if (node.fenced) return joined("node ", id, ", which is down");
  return node.marks.full ? joined("space on the disk of node ", id) : "";
}

std::string awaited_by(const actors::partition_route& partition, const actors::routing_snapshot& routes) {
  const auto& move = *partition.move;
  if (partition.leader == node_id{-1}) return "a leader";
  if (!move.adding.empty()) return obstacle_at(move.adding.front(), routes);
  const bool in_sync = partition.isr.size() == partition.replicas.size();
  if (!move.removing.empty()) return in_sync ? "" : "enough replicas in sync";
  if (move.reason == move_reason::balance && routes.move_settings.paused) return "'cluster moves --resume'";
  if (move.reason == move_reason::balance && !in_sync) return "all replicas in sync";
  const auto missing = missing_nodes(partition.replicas, move.target);
  auto is_blocked = [&](node_id node) { return !obstacle_at(node, routes).empty(); };
  if (!missing.empty() && std::ranges::all_of(missing, is_blocked))
    return obstacle_at(missing.front(), routes);
  return "its turn";
}

std::string awaited_by_removal(node_id node, const actors::routing_snapshot& routes) {
  if (routes.nodes.at(node).load.replicas == 0)
    return protocol::contains(routes.voters, node) ? "another node to take its vote" : "";
  for (const auto& [id, topic] : routes.topics) {
    for (size_t i = 0; i < topic->partitions.size(); ++i) {
      const auto& partition = topic->partitions[i];
      if (!protocol::contains(partition.replicas, node)) continue;
      if (partition.leader == node_id{-1})
        return joined("a leader of ", topic->name, "[", i, "]: start its nodes, or ",
                      protocol::loss_remedies(topic->name, i, topic->config, routes.bucket));
      if (partition.move == nullptr || protocol::contains(partition.move->target, node))
        return joined("a node that can take ", topic->name, "[", i,
                      "]: start or add one, or remove it again with --lower-replicas");
    }
  }
  return "";
}

void add_progress(move_status& move, const actors::partition_status& leader) {
  const auto bytes = static_cast<int64_t>(leader.bytes);
  const auto start = std::max(leader.log_start, leader.local_start); // evicted records are not copied
  const auto records = leader.log_end - start;
  const auto copied = std::clamp<int64_t>(leader.copied_end - start, 0, std::max<int64_t>(records, 0));
  const auto share = records > 0 ? static_cast<double>(copied) / static_cast<double>(records) : 0;
  move.bytes_copied = static_cast<int64_t>(static_cast<double>(bytes) * share);
  move.bytes_left =
      std::max<int64_t>(bytes * std::ssize(missing_nodes(move.replicas, move.target)) - move.bytes_copied, 0);
}

kj::Promise<result<move_report>> ask_leaders(front& node, other_nodes& others,
                                             const controller_outcome& controller) {
  using status_list = std::vector<actors::partition_status>;
  const auto routes = node.routes();
  auto report = list_moves(*routes);
  report.balancing = controller.balancing;
  for (const auto& move : controller.load_moves)
    if (const auto* topic = routes->find(move.key.topic)) report.load_moves.push_back({topic->name, move});
  std::map<node_id, replica_queries> by_leader;
  for (const auto& move : report.moves)
    by_leader[routes->find_partition(move.key)->leader][move.key];
  by_leader.erase(node_id{-1});
  kj::Vector<kj::Promise<status_list>> asked;
  for (const auto& [leader, queries] : by_leader)
    asked.add(leader == node.self()
                  ? local_replica_statuses(node, queries)
                  : others.replica_statuses(leader, queries).then([](result<status_list> answer) {
                      return answer ? std::move(*answer) : status_list{};
                    }));
  return kj::joinPromises(asked.releaseAsArray())
      .then([report = std::move(report)](kj::Array<status_list> answers) mutable -> result<move_report> {
        std::map<partition_key, const actors::partition_status*> statuses;
        for (const auto& answer : answers)
          for (const auto& status : answer)
            statuses[status.key] = &status;
        for (auto& move : report.moves)
          if (auto found = statuses.find(move.key); found != statuses.end())
            add_progress(move, *found->second);
        return std::move(report);
      });
}

} // namespace

move_report list_moves(const actors::routing_snapshot& routes) {
  move_report out;
  out.settings = routes.move_settings;
  std::vector<move_status> waiting;
  for (const auto& [name, id] : routes.by_name) {
    const auto& partitions = routes.find(id)->partitions;
    for (size_t i = 0; i < partitions.size(); ++i) {
      const auto& move = partitions[i].move;
      if (move == nullptr) continue;
      ++out.total;
      auto& list = move->adding.empty() && move->removing.empty() ? waiting : out.moves;
      if (list.size() < listed_moves_max)
        list.push_back({name,
                        {id, partition_id{static_cast<int32_t>(i)}},
                        partitions[i].replicas,
                        move->target,
                        reason_name(move->reason),
                        awaited_by(partitions[i], routes)});
    }
  }
  waiting.resize(std::min(waiting.size(), listed_moves_max - out.moves.size()));
  std::ranges::move(waiting, std::back_inserter(out.moves));
  for (const auto& [id, node] : routes.nodes)
    if (node.marks.leaving) out.removals.push_back({id, node.load.replicas, awaited_by_removal(id, routes)});
  return out;
}

kj::Promise<result<move_report>> gather_moves(front& node, other_nodes& others) {
  return node.operate(describe_controller_request{})
      .then([&node, &others](result<controller_outcome> controller) -> kj::Promise<result<move_report>> {
        if (!controller) return result<move_report>{controller.error()};
        return ask_leaders(node, others, *controller);
      });
}

} // namespace pessoa::api
