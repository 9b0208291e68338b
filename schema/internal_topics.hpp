// The topics that the cluster keeps for itself. Clients may read them, but only their owner writes or deletes records.
// Listings and topic patterns leave them out, and their partition count never changes.
#pragma once

#include "schema/apply_topic.hpp"
#include "schema/ids.hpp"
#include "schema/topic_config.hpp"

#include <map>
#include <string>
#include <string_view>

namespace pessoa {

// Holds the consumer groups. Kafka's name, which its tools know.
inline constexpr std::string_view offsets_topic = "__consumer_offsets";
// Holds the transactional ids.
inline constexpr std::string_view transactions_topic = "__transaction_state";
inline constexpr int32_t transactions_topic_partitions = 8;

// Holds the schema registry's changes. Clients write it, so it is no internal topic; but nodes keep it at one partition and
// never remove its records.
inline constexpr std::string_view schemas_topic = "__pessoa_schemas";
// The settings that protect it. They are in force whatever is stored.
[[nodiscard]] const std::map<std::string, std::string>& schemas_topic_config();

struct internal_topic {
  std::string_view name;
  std::string_view owner;                    // for messages: "group coordinators"
  std::map<std::string, std::string> config; // that it is created with
  std::map<std::string, std::string> fixed;  // in force whatever is stored
};

// Null for the topics of users.
[[nodiscard]] const internal_topic* find_internal_topic(std::string_view name);
[[nodiscard]] inline bool is_internal_topic(std::string_view name) {
  return find_internal_topic(name) != nullptr;
}

// Listings and patterns leave it out unless they are asked for it.
[[nodiscard]] inline bool is_hidden_topic(std::string_view name) {
  return name == schemas_topic || name == apply_topic || is_internal_topic(name);
}

// The settings that are in force for a topic. An internal topic's own ones replace Kafka's defaults, and those that
// protect its records cannot be changed.
[[nodiscard]] std::map<std::string, std::string> effective_config(std::string_view topic,
                                                                  std::map<std::string, std::string> stored);

// The same, parsed. Internal topics always sync. Error: invalid_config.
result<topic_config> settings_in_force(std::string_view topic,
                                       const std::map<std::string, std::string>& stored);

// The partition of its internal topic that holds a group or a transactional id. Its leader is the coordinator.
// Requires: partition_count > 0.
[[nodiscard]] partition_id partition_of_group(std::string_view group, size_t partition_count);

} // namespace pessoa
