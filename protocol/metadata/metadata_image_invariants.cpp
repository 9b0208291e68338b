// The invariants between any two records. Costs a pass over the whole image: for tests and simulations.
#include "protocol/metadata/metadata_image.hpp"
#include "schema/base/joined.hpp"
#include "schema/default_retention.hpp"
#include "schema/internal_topics.hpp"
#include "schema/limits.hpp"

#include <algorithm>
#include <set>

namespace pessoa::protocol {

std::optional<std::string> metadata_image::check_invariants() const {
  if ((last_ < metadata_index{0}) != cluster_.is_nil())
    return joined("cluster ", cluster_, " after record ", last_);
  if (next_producer_id_ < producer_id{0}) return joined("the next producer id is ", next_producer_id_);

  std::set<directory_id> directories;
  for (auto& [id, node] : nodes_) {
    if (node.registration.node != id)
      return joined("node ", id, " is registered as ", node.registration.node);
    if (node.life.value() < 0 || node.life.value() > last_.value())
      return joined("node ", id, " lives since record ", node.life, ", the last one is ", last_);
    if (!directories.insert(node.registration.directory).second)
      return joined("node ", id, " shares directory ", node.registration.directory);
  }

  std::map<node_id, node_load> loads;
  if (names_.size() != topics_.size()) return joined(names_.size(), " names for ", topics_.size(), " topics");
  for (auto& [id, topic] : topics_) {
    auto name = names_.find(topic.name);
    if (topic.id != id || name == names_.end() || name->second != id)
      return joined("topic ", id, " is not found by its name, ", pessoa::quoted(topic.name));
    auto settings =
        settings_in_force(topic.name, with_implied_retention(topic.name, topic.config, feature_level_));
    if (settings)
      settings->held_for_backup = std::ranges::any_of(
          holds_, [held = id](const auto& each) { return each.second.topics.contains(held); });
    if (settings) settings->note_partitions(topic.partitions.size());
    if (settings) settings->compaction = topic.settings.compaction;
    if (settings) settings->note_ownership(topic.name, topic.settings.ownership);
    if (!settings || *settings != topic.settings)
      return joined("topic ", pessoa::quoted(topic.name),
                    " has other settings than those that were made for it");
    if (topic.partitions.empty() || topic.partitions.size() > static_cast<size_t>(partitions_per_topic_max))
      return joined("topic ", pessoa::quoted(topic.name), " has ", topic.partitions.size(), " partitions");
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      auto& partition = topic.partitions[i];
      auto where = joined("partition ", i, " of topic ", pessoa::quoted(topic.name), ": ");
      if (auto right = check(partition); !right.ok()) return where + right.error().message;
      for (auto member : partition.isr)
        if (find_node(member)->fenced) return joined(where, "node ", member, " is fenced and in sync");
      if (partition.pinned && partition.reason == move_reason::balance)
        return joined(where, "it is pinned, and balancing moves it");
      const bool enough = partition.isr.size() >= static_cast<size_t>(partition.min_in_sync);
      for (auto other : partition.eligible)
        if (enough && (partition.leader != node_id{-1} || !contains(partition.suspect, other)))
          return joined(where, partition.isr.size(), " members in sync are enough, and node ", other,
                        " is still eligible");
      if (partition.leader != node_id{-1}) ++loads[partition.leader].leaders;
      for (auto* nodes : {&partition.replicas, &partition.adding})
        for (auto node : *nodes)
          ++loads[node].replicas;
    }
  }
  for (auto& [id, node] : nodes_)
    if (load(id) != loads[id])
      return joined("node ", id, " counts as leader of ", load(id).leaders, " and replica of ",
                    load(id).replicas, " partitions, and is of ", loads[id].leaders, " and ",
                    loads[id].replicas);
  return std::nullopt;
}

} // namespace pessoa::protocol
