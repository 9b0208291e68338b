#include "schema/internal_topics.hpp"

#include "schema/base/murmur2.hpp"
#include "schema/limits.hpp"

#include <vector>

namespace pessoa {

const internal_topic* find_internal_topic(std::string_view name) {
  // Never destroyed: a client's thread may outlive main().
  static const auto& table = *new std::vector<internal_topic>{
      // No retention: coordinators remove replaced records themselves, in whole segments. Batches are large,
      // because one decision about all members of a group is one batch.
      {offsets_topic,
       "group coordinators",
       {{"retention.ms", "-1"},
        {"segment.bytes", std::to_string(16 << 20)},
        {"max.message.bytes", std::to_string(message_bytes_max)}},
       {{"cleanup.policy", "delete"},
        {"retention.bytes", "-1"},
        {"retention.ms", "-1"},
        {"max.message.bytes", std::to_string(message_bytes_max)}}},
  };
  for (auto& topic : table)
    if (topic.name == name) return &topic;
  return nullptr;
}

std::map<std::string, std::string> effective_config(std::string_view topic,
                                                    std::map<std::string, std::string> stored) {
  const auto* internal = find_internal_topic(topic);
  if (internal == nullptr) return stored;
  auto out = internal->fixed;
  out.merge(stored);
  out.insert(internal->config.begin(), internal->config.end());
  return out;
}

partition_id partition_of_group(std::string_view group, size_t partition_count) {
  return partition_of_key(as_bytes(group), static_cast<int32_t>(partition_count));
}

} // namespace pessoa
