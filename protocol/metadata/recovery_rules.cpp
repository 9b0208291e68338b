#include "protocol/metadata/recovery_rules.hpp"

#include "protocol/metadata/node_rules.hpp"
#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

bool keeps_majority(const std::vector<voter>& voters, const std::set<node_id>& lost) {
  auto left =
      std::count_if(voters.begin(), voters.end(), [&](auto& one) { return !lost.contains(one.node); });
  return voters.empty() || 2 * static_cast<size_t>(left) > voters.size();
}

result<std::set<node_id>> check_lost(const metadata_image& image, node_id survivor, std::set<node_id> lost) {
  if (image.find_node(survivor) == nullptr)
    return error{ec::invalid_argument,
                 joined("node ", survivor, " has never finished joining: recover on another node")};
  std::set<node_id> others;
  std::string names;
  for (auto& [id, node] : image.nodes()) {
    if (id == survivor) continue;
    others.insert(id);
    names += joined(names.empty() ? "" : ",", id);
  }
  if (others.empty())
    return error{ec::invalid_argument, "this node is the whole cluster and needs no recovery: start it"};
  if (lost.empty() && others.size() <= 2) return others;
  if (lost.empty() || !std::includes(others.begin(), others.end(), lost.begin(), lost.end()))
    return error{
        ec::invalid_argument,
        joined("this is node ", survivor, ": specify with --lost which of the nodes ", names, " are lost")};
  return lost;
}

// The partition is left without a leader, and the usual election follows when its nodes register.
void plan_partition(const topic_state& topic, size_t index, node_id survivor, recovery_plan& plan) {
  auto& before = topic.partitions[index];
  partition_changed next;
  next.topic = topic.id;
  next.partition = partition_id{static_cast<int32_t>(index)};
  next.pinned = before.pinned;
  next.doubt = before.doubt;
  next.epoch = leader_epoch{before.epoch.value() + recovery_epoch_gap};
  next.partition_epoch = before.partition_epoch + recovery_epoch_gap;
  for (auto node : before.replicas) {
    if (plan.lost.contains(node)) continue;
    next.replicas.push_back(node);
    if (contains(before.isr, node) || contains(before.eligible, node)) next.eligible.push_back(node);
    if (contains(before.suspect, node)) next.suspect.push_back(node);
    if (contains(before.stale, node)) next.stale.push_back(node);
  }
  // A half-made copy is better than none.
  for (auto node : before.adding)
    if (next.replicas.empty() && !plan.lost.contains(node)) next.replicas.push_back(node);
  auto name = joined(topic.name, "[", index, "]");
  if (next.replicas.empty()) {
    next.replicas = next.eligible = {survivor};
    plan.emptied.push_back(name);
  } else if (next.eligible == next.suspect) {
    if (next.eligible.empty()) next.eligible = next.suspect = next.replicas;
    plan.behind.push_back(name);
  } else {
    ++plan.complete;
  }
  next.min_in_sync = effective_min_in_sync(topic.settings, next.replicas.size());
  plan.records.emplace_back(std::move(next));
}

} // namespace

result<recovery_plan> plan_recovery(const metadata_image& image, const voters_changed& voters,
                                    node_id survivor, std::set<node_id> lost) {
  recovery_plan plan;
  PESSOA_TRY(plan.lost, check_lost(image, survivor, std::move(lost)));
  // Such a majority could elect a second leader beside the survivor.
  if (keeps_majority(voters.voters, plan.lost) && keeps_majority(voters.leaving, plan.lost))
    return error{ec::invalid_argument, "a majority of the voters is left: start the remaining nodes, and "
                                       "replace the lost ones with 'pessoa start --join'"};
  plan.records = {voters_changed{{{survivor, image.find_node(survivor)->registration.directory}}, {}},
                  skip_producer_ids(survivor, image)};
  for (auto& [name, id] : image.topic_names()) {
    auto& topic = *image.find(id);
    for (size_t i = 0; i < topic.partitions.size(); ++i)
      plan_partition(topic, i, survivor, plan);
  }
  for (auto& [id, node] : image.nodes())
    if (id != survivor) plan.records.emplace_back(node_fenced{id, node.life, true});
  cluster_recovered recovered{image.recovery().removed, false};
  recovered.removed.insert(recovered.removed.end(), plan.lost.begin(), plan.lost.end());
  plan.records.emplace_back(std::move(recovered));
  return plan;
}

metadata_records acknowledge_recovery(const metadata_image& image) {
  metadata_records out;
  if (!image.recovery().acknowledged) out.emplace_back(cluster_recovered{image.recovery().removed, true});
  if (!image.losses().empty()) out.emplace_back(losses_acknowledged{});
  return out;
}

} // namespace pessoa::protocol
