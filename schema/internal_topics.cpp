#include "schema/internal_topics.hpp"

#include "schema/base/murmur2.hpp"
#include "schema/limits.hpp"

#include <vector>

namespace pessoa {

namespace {

// No retention: coordinators remove replaced records themselves, in whole segments. Batches are large,
// because one decision about all members of a group is one batch.
internal_topic coordinator_topic(std::string_view name, std::string_view owner) {
  return {name,
          owner,
          {{"retention.ms", "-1"},
           {"segment.bytes", std::to_string(16 << 20)},
           {"max.message.bytes", std::to_string(message_bytes_max)}},
          {{"cleanup.policy", "delete"},
           {"retention.bytes", "-1"},
           {"retention.ms", "-1"},
           {"max.message.bytes", std::to_string(message_bytes_max)}}};
}

} // namespace

const internal_topic* find_internal_topic(std::string_view name) {
  // Never destroyed: a client's thread may outlive main().
  static const auto& table = *new std::vector<internal_topic>{
      coordinator_topic(offsets_topic, "group coordinators"),
      coordinator_topic(transactions_topic, "transaction coordinators"),
  };
  for (auto& topic : table)
    if (topic.name == name) return &topic;
  return nullptr;
}

const std::map<std::string, std::string>& schemas_topic_config() {
  // A schema of 1 MiB may grow sixfold as a JSON string.
  static const auto& config = *new std::map<std::string, std::string>{{"cleanup.policy", "delete"},
                                                                      {"flush.messages", "1"},
                                                                      {"max.message.bytes", "8388608"},
                                                                      {"retention.bytes", "-1"},
                                                                      {"retention.ms", "-1"}};
  return config;
}

std::map<std::string, std::string> effective_config(std::string_view topic,
                                                    std::map<std::string, std::string> stored) {
  if (topic == schemas_topic)
    for (const auto& [key, value] : schemas_topic_config())
      stored[key] = value;
  const auto* internal = find_internal_topic(topic);
  if (internal == nullptr) return stored;
  auto out = internal->fixed;
  out.merge(stored);
  out.insert(internal->config.begin(), internal->config.end());
  return out;
}

result<topic_config> settings_in_force(std::string_view topic,
                                       const std::map<std::string, std::string>& stored) {
  PESSOA_TRY(auto settings, topic_config::from(effective_config(topic, stored)));
  if (is_internal_topic(topic)) settings.flush_messages = 1;
  settings.waits_for_groups = !stored.contains("delete.retention.ms");
  settings.is_internal = is_internal_topic(topic);
  settings.holds_schemas = topic == schemas_topic;
  settings.may_use_reserve = is_internal_topic(topic); // transactions must end, and groups must read
  return settings;
}

partition_id partition_of_group(std::string_view group, size_t partition_count) {
  return partition_of_key(as_bytes(group), static_cast<int32_t>(partition_count));
}

} // namespace pessoa
