#include "services/backup/backup_plan.hpp"

#include "schema/internal_topics.hpp"
#include "schema/topic_config.hpp"
#include "services/backup/backup_directory.hpp"

#include <algorithm>
#include <chrono>

namespace pessoa::backup {

client::result<std::vector<client::topic_info>> list_selected(const client::admin& admin,
                                                              const std::vector<std::string>& patterns) {
  PESSOA_TRY(auto topics, admin.list_topics());
  std::erase_if(topics, [&](const client::topic_info& topic) {
    return is_hidden_topic(topic.name) || !is_selected(patterns, topic.name);
  });
  return topics;
}

client::result<std::map<std::string, saved_groups>>
read_group_offsets(const client::admin& admin, const std::vector<client::group_info>& groups,
                   const std::vector<client::topic_info>& topics) {
  std::map<std::string, const client::topic_info*> by_name;
  for (const auto& topic : topics)
    by_name.emplace(topic.name, &topic);
  std::map<std::string, saved_groups> out;
  for (const auto& group : groups) {
    if (group.id.empty()) continue;
    const auto described = admin.describe_group(group.id);
    if (!described && described.error().code == ec::not_found) continue;
    PESSOA_CHECK(described);
    for (const auto& [at, committed, metadata] : described->offsets) {
      const auto found = by_name.find(at.topic);
      if (found != by_name.end() && committed >= 0
          && static_cast<size_t>(at.partition) < found->second->partitions.size())
        out[found->second->id][group.id].push_back({at.partition, committed, metadata});
    }
  }
  return out;
}

client::result<std::optional<planned_topic>> plan_topic(const client::admin& admin, const std::string& name) {
  const auto now = std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds{1};
  const auto described = admin.describe_topic(name);
  if (!described && described.error().code == ec::unknown_topic) return std::optional<planned_topic>{};
  PESSOA_CHECK(described);
  const auto& topic = described->topic;
  saved_topic entry{name, topic.id, now, topic.wanted_replicas, *described->chosen_config, {}, {}};
  entry.ownership = {topic.owner, false, topic.committed_only};
  if (topic.columns_digest != 0) {
    auto columns = admin.columns(name);
    if (!columns && (columns.error().code == ec::unknown_topic || columns.error().code == ec::not_found))
      return std::optional<planned_topic>{};
    PESSOA_TRY(entry.columns, std::move(columns));
  }
  return std::optional{planned_topic{*described, std::move(entry), {}}};
}

client::result<backup_plan> plan_cut(const client::admin& admin, client::cluster_cut cut) {
  backup_plan out;
  for (auto& topic : cut.topics) {
    PESSOA_TRY(auto planned, plan_topic(admin, topic.info.name));
    if (!planned || planned->entry.id != topic.info.id)
      return error{ec::unknown_topic, "topic " + topic.info.name + " does not exist any more"};
    planned->entry.cut = cut.id;
    planned->entry.origins = topic.info.origins;
    for (const auto& partition : topic.partitions)
      planned->ranges.push_back({partition.start, partition.end});
    planned->cuts = std::move(topic.partitions);
    for (const auto& [group, offsets] : topic.groups) {
      auto& saved = planned->entry.groups[group];
      for (const auto& [at, committed, metadata] : offsets)
        saved.push_back({at.partition, committed, metadata});
      std::ranges::sort(saved, {}, &saved_offset::partition);
    }
    out.push_back(std::move(*planned));
  }
  std::stable_partition(out.begin(), out.end(), [](const planned_topic& one) {
    const auto settings = topic_config::from(one.entry.config);
    return settings && settings->compacts();
  });
  return out;
}

client::result<void> plan_ranges(const client::backup_access& from, backup_plan& plan) {
  std::vector<client::partition_ref> all;
  for (const auto& one : plan)
    for (const auto& partition : one.described.topic.partitions)
      all.push_back({&one.described.topic, partition.index});
  // Starts first, so that none is above its end.
  PESSOA_TRY(const auto starts, from.offsets(all, client::log_bound::start));
  PESSOA_TRY(const auto ends, from.offsets(all, client::log_bound::high_watermark));
  size_t next = 0;
  for (auto& one : plan)
    for (; one.ranges.size() < one.described.topic.partitions.size(); ++next)
      one.ranges.push_back({starts[next], ends[next]});
  return {};
}

} // namespace pessoa::backup
