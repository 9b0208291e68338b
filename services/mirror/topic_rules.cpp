#include "services/mirror/topic_rules.hpp"

#include "schema/apply_topic.hpp"
#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "schema/feature_level.hpp"
#include "schema/internal_topics.hpp"
#include "schema/kafka_topic_config.hpp"
#include "services/backup/backup_directory.hpp"

#include <algorithm>
#include <array>
#include <charconv>

namespace pessoa::mirror {

namespace {

// Not all releases of Kafka mark these as internal.
constexpr std::array<std::string_view, 3> brokers_topics{"__cluster_metadata", "__remote_log_metadata",
                                                         "__share_group_state"};

// Providers and operators write these without end, and users can neither stop that nor use the records elsewhere.
constexpr std::array<std::string_view, 11> provider_topic_prefixes{
    "__amazon_msk_canary", "__CruiseControlMetrics", "__KafkaCruiseControl",         "__redpanda.",
    "__strimzi",           "_confluent-metrics",     "_confluent-telemetry-metrics", "_confluent_balancer_",
    "_redpanda.",          "_redpanda_e2e_probe",    "strimzi.cruisecontrol."};

bool is_provider_topic(const std::string& name) {
  return std::ranges::any_of(provider_topic_prefixes,
                             [&name](std::string_view prefix) { return name.starts_with(prefix); });
}

// The rest is about replicas, syncing, racks and the bucket, or has no effect.
bool follows_source(std::string_view setting) {
  constexpr std::array<std::string_view, 7> own{"compression.type",
                                                "flush.messages",
                                                "flush.ms",
                                                "leader.rack",
                                                "min.insync.replicas",
                                                "preallocate",
                                                "unclean.leader.election.enable"};
  return std::ranges::count(own, setting) == 0 && !is_bucket_setting(setting)
         && setting != keys_unchecked_setting
         && std::ranges::count(topic_config_keys(), setting, &topic_config_key::name) > 0;
}

uint64_t cluster_half(const std::string& cluster_id) { return crc32c(as_bytes(cluster_id)) | 1U; }

} // namespace

bool topic_selection::has(const std::string& name) const {
  if (name == schemas_topic) return !without_schemas;
  if (is_provider_topic(name))
    return std::ranges::any_of(patterns, [&name](const std::string& pattern) {
      return !pattern.starts_with('*') && backup::is_selected({pattern}, name);
    });
  return !is_internal_topic(name) && name != apply_topic && std::ranges::count(brokers_topics, name) == 0
         && backup::is_selected(patterns, name);
}

uint64_t mirror_fingerprint(const std::string& cluster_id, const topic_id& topic) {
  return cluster_half(cluster_id) << 32U | crc32c(as_bytes(cluster_id + to_string(topic)));
}

bool mirrors_cluster(const client::topic_info& copy, const std::string& cluster_id) {
  return copy.mirror && copy.restore_source >> 32U == cluster_half(cluster_id);
}

bool knows_source_topic_id(const client::topic_info& copy, const std::string& cluster_id) {
  return copy.restore_source != mirror_fingerprint(cluster_id, topic_id{});
}

bool have_same_source(const client::topic_info& copy, const client::topic_info& other) {
  return copy.restore_source >> 32U == other.restore_source >> 32U;
}

client::result<void> check_same_topic(const client::topic_info& copy, const std::string& cluster_id,
                                      const source_topic* found) {
  if (found == nullptr || (found->error && found->error->code == ec::unknown_topic))
    return {ec::unknown_topic, "the topic was deleted at the source"};
  if (found->error) return *found->error;
  // An upgrade of the source may have given the topic an id since.
  if (!knows_source_topic_id(copy, cluster_id)) return {};
  if (found->id.is_nil()) return {ec::leader_not_available, "the source no longer shows the topic's id"};
  if (mirror_fingerprint(cluster_id, found->id) == copy.restore_source) return {};
  return {ec::unknown_topic, "the topic was deleted and created again at the source"};
}

const source_topic* find_source_topic(const source_metadata& all, const std::string& name) {
  const auto found = std::ranges::lower_bound(all.topics, name, {}, &source_topic::name);
  return found != all.topics.end() && found->name == name ? &*found : nullptr;
}

client::result<std::map<std::string, std::string>>
mirrored_settings(const std::map<std::string, std::string>& source) {
  constexpr int64_t message_bytes_min = 1024, segment_bytes_min = 16 << 10;
  auto given = source;
  // Kafka had one setting for both before 3.6.
  if (const auto both = source.find("message.timestamp.difference.max.ms"); both != source.end())
    for (const auto* name : {"message.timestamp.after.max.ms", "message.timestamp.before.max.ms"})
      given.emplace(name, both->second);
  // Kafka allowed smaller segments before 4.0.
  if (const auto found = given.find("segment.bytes"); found != given.end()) {
    auto& text = found->second;
    int64_t size = segment_bytes_min;
    std::from_chars(text.data(), text.data() + text.size(), size);
    if (size < segment_bytes_min) text = std::to_string(segment_bytes_min);
  }
  // Redpanda shows a limit that is turned off as -1.
  for (const auto* name : {"delete.retention.ms", "segment.ms"})
    if (const auto found = given.find(name); found != given.end() && found->second == "-1")
      found->second = std::to_string(INT64_MAX);
  // The destination's defaults for these would remove records that the source keeps.
  for (const auto* name : {"cleanup.policy", "retention.ms"})
    if (!given.contains(name)) return {ec::invalid_config, joined("the source does not show its ", name)};
  topic_config config;
  for (const auto& [name, value] : given)
    if (follows_source(name)) PESSOA_CHECK(set_kafka_setting(config, name, value));
  // Two values that only Kafka's clients can set.
  config.max_message_bytes = std::max(config.max_message_bytes, message_bytes_min);
  if (config.cleanup == cleanup_policy::none) {
    config.cleanup = cleanup_policy::remove;
    config.retention_ms = config.retention_bytes = -1;
  }
  auto out = config.entries();
  std::erase_if(out,
                [&](const auto& each) { return !given.contains(each.first) || !follows_source(each.first); });
  return out;
}

bool are_expired(const std::map<std::string, std::string>& settings, int64_t age_ms, uint64_t later_bytes) {
  const auto config = topic_config::from(settings);
  return config && config->removes()
         && ((config->retention_ms >= 0 && age_ms >= config->retention_ms)
             || (config->retention_bytes >= 0
                 && later_bytes >= static_cast<uint64_t>(config->retention_bytes)));
}

std::vector<std::string> possible_repartition_owners(const std::string& name,
                                                     const std::map<std::string, std::string>& settings) {
  const auto config = topic_config::from(settings);
  const auto last = name.find_last_of(".-");
  if (last == std::string::npos || name.substr(last + 1) != "repartition" || !config
      || config->retention_ms >= 0 || config->retention_bytes >= 0)
    return {};
  std::vector<std::string> out;
  for (auto at = name.find(name[last], 1); at < last; at = name.find(name[last], at + 1))
    out.push_back(name.substr(0, at));
  return out;
}

bool is_left_to_default(const std::string& name, const std::string& value) {
  const auto& keys = topic_config_keys();
  const auto key = std::ranges::find(keys, name, &topic_config_key::name);
  const bool may_be_unknown = key != keys.end() && key->level > oldest_feature_level;
  return (name == "delete.retention.ms" || may_be_unknown) && topic_config{}.entries()[name] == value;
}

std::optional<int64_t> delete_retention_of(const std::map<std::string, std::string>& settings) {
  const auto config = topic_config::from(settings);
  return config && config->compacts() ? std::optional{config->delete_retention_ms} : std::nullopt;
}

} // namespace pessoa::mirror
