#include "tools/cli/records/assignment_wait.hpp"

#include "services/program/values.hpp"

#include <algorithm>
#include <set>

namespace pessoa::cli {

wait_reason explain_wait(const client::group_description& group, const std::string& self,
                         const std::vector<client::topic_info>& topics) {
  constexpr size_t names_max = 5;
  std::set<client::topic_partition> unassigned;
  for (auto& topic : topics)
    for (auto& partition : topic.partitions)
      unassigned.insert({topic.name, partition.index});
  std::vector<std::string> owners, others;
  bool has_partitions = false;
  for (auto& member : group.members) {
    size_t owned = 0;
    for (auto& at : member.assignment)
      owned += unassigned.erase(at);
    if (member.id == self)
      has_partitions = owned > 0;
    else
      (owned > 0 ? owners : others)
          .push_back(member.id + " (" + member.client_id + " on " + member.host + ")");
  }
  wait_reason out;
  out.rebalancing = has_partitions || !unassigned.empty() || group.group.state != "Stable";
  // During a rebalance the description may show no assignments. A member that has no id yet is one of those listed.
  if (owners.empty() && group.members.size() > 1) owners = std::move(others);
  if (owners.empty() || has_partitions) return out;
  auto more = owners.size() > names_max ? " and " + std::to_string(owners.size() - names_max) + " more" : "";
  owners.resize(std::min(owners.size(), names_max));
  auto names = program::join(owners, ", ") + more;
  out.text = out.rebalancing ? "consumer group " + group.group.id
                                   + " is rebalancing, and waits for partitions from " + names
                             : "consumer group " + group.group.id
                                   + " has no partition left for this member; they are read by " + names;
  return out;
}

std::optional<wait_reason> assignment_wait::check(const std::string& self) {
  if (answer_.valid() && answer_.wait_for(std::chrono::seconds{0}) != std::future_status::ready)
    return std::nullopt;
  auto out = answer_.valid() ? std::optional{answer_.get()} : std::nullopt;
  answer_ = std::async(std::launch::async, [this, self] {
    // Errors of the connection and of the topics are reported by the consumer.
    auto group = client::admin{cluster_}.describe_group(group_);
    if (!group) return wait_reason{};
    std::vector<client::topic_info> topics;
    for (auto& name : topics_)
      if (auto topic = cluster_.topic(name)) topics.push_back(std::move(*topic));
    return explain_wait(*group, self, topics);
  });
  return out;
}

} // namespace pessoa::cli
