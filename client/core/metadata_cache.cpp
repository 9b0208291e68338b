#include "client/core/metadata_cache.hpp"

#include <algorithm>
#include <set>
#include <string_view>

namespace pessoa::client {

namespace {

// An answer with an older leader epoch than the known one is outdated.
void keep_newer_leaders(const known_topic& before, known_topic& now) {
  if (before.id != now.id) return; // deleted and created anew: its epochs begin again
  auto both = std::min(before.info.partitions.size(), now.info.partitions.size());
  for (size_t i = 0; i < both; ++i) // partition i lies at place i
    if (before.info.partitions[i].epoch > now.info.partitions[i].epoch)
      now.info.partitions[i] = before.info.partitions[i];
}

} // namespace

duration news_pause(const metadata_answer& answer, duration waited) {
  constexpr int64_t partitions_min = 1000, waited_per_pause = 4;
  constexpr duration pause_per_partition = std::chrono::microseconds{20};
  int64_t partitions = 0;
  for (const auto& topic : answer.topics)
    partitions += std::ssize(topic.info.partitions);
  if (partitions < partitions_min) return duration{0};
  return std::min(pause_per_partition * partitions, waited / waited_per_pause);
}

metadata_cache::verdict metadata_cache::apply(const metadata_answer& answer) {
  if (answer.index < index_) return verdict::too_old;
  index_ = answer.index;
  produce_quota_ = answer.produce_quota;
  if (!answer.nodes.empty()) {
    nodes_.clear();
    for (auto& node : answer.nodes)
      nodes_.emplace(node.id, node);
  }
  if (answer.all_topics) {
    std::set<std::string_view> there;
    for (auto& topic : answer.topics)
      there.insert(topic.info.name);
    std::erase_if(topics_, [&](const auto& entry) { return there.count(entry.first) == 0; });
  }
  for (auto topic : answer.topics) {
    missing_.erase(topic.info.name);
    auto at = topics_.find(topic.info.name);
    if (at != topics_.end()) keep_newer_leaders(at->second, topic);
    topics_.insert_or_assign(topic.info.name, std::move(topic));
  }
  for (auto& entry : answer.missing) {
    // A temporary error of the node says nothing about the topic.
    if (entry.second.category == error_category::retriable || entry.second.in_doubt()) continue;
    topics_.erase(entry.first);
    missing_.insert_or_assign(entry.first, entry.second);
  }
  return verdict::taken;
}

void metadata_cache::at_least(metadata_index index) {
  if (index > index_) index_ = index;
}

const known_topic* metadata_cache::topic(const std::string& name) const {
  auto at = topics_.find(name);
  return at == topics_.end() ? nullptr : &at->second;
}

const error* metadata_cache::missing(const std::string& name) const {
  auto at = missing_.find(name);
  return at == missing_.end() ? nullptr : &at->second;
}

const node_info* metadata_cache::node(int32_t id) const {
  auto at = nodes_.find(id);
  return at == nodes_.end() ? nullptr : &at->second;
}

} // namespace pessoa::client
