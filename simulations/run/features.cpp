#include "simulations/run/features.hpp"

#include "actors/environment.hpp"
#include "actors/routing.hpp"
#include "schema/internal_topics.hpp"
#include "simulations/run/mixed.hpp"

namespace pessoa::sim {

const std::vector<std::string>& feature_names() {
  static const auto names = [] {
    std::vector<std::string> out{"kafka_writers",     "transactors",      "kafka_old_transactors",
                                 "kafka_transactors", "groups",           "streams",
                                 "connectors",        "compaction",       "retention",
                                 "delete_records",    "recreated_topics", "moves",
                                 "internal_moves",    "drains",           "removed_nodes",
                                 "backups",           "queues",           "conditional_appends",
                                 "due_times",         "mirrors",          "follower_reads",
                                 "round_trip",        "eviction",         "tables"};
    out.insert(out.end(), mixed_fault_kinds().begin(), mixed_fault_kinds().end());
    return out;
  }();
  return names;
}

operations_watch::operations_watch(world& of) {
  of.after_step.emplace_back([this, &of](process&) {
    if (of.now() - looked_ < 100 * millisecond) return;
    looked_ = of.now();
    for (const auto& node : of.nodes())
      if (node.ready()) look(node);
  });
}

void operations_watch::look(const node_place& node) {
  const auto* env = node.environment();
  if (env == nullptr) return;
  const auto routes = env->routes->load();
  if (routes == nullptr) return;
  if (!routes->removed_nodes.empty()) seen_.insert("removed_nodes");
  for (const auto& [id, known] : routes->nodes)
    if (known.marks.drained) seen_.insert("drains");
  for (const auto& [id, topic] : routes->topics) {
    if (topic_ids_.try_emplace(topic->name, id).first->second != id) seen_.insert("recreated_topics");
    for (const auto& partition : topic->partitions)
      if (partition.move != nullptr && !partition.move->adding.empty())
        seen_.insert(is_internal_topic(topic->name) ? "internal_moves" : "moves");
  }
}

} // namespace pessoa::sim
