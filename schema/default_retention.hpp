// A topic without retention.ms keeps its records. Every other default is written into the topic's settings, so that all
// replicas apply the same: a node's --default-retention at the creation, and the week of release 0.6 at the upgrade.
#pragma once

#include "schema/records/controller_requests.hpp"

#include <map>
#include <string>
#include <string_view>

namespace pessoa {

inline constexpr std::string_view retention_setting = "retention.ms";
// Nodes of release 0.6 apply this to a topic without the setting.
inline constexpr int64_t former_retention_ms = 7ll * 24 * 3600 * 1000;

// Whether a default would apply: the topic's policy deletes, and it has no retention.ms.
[[nodiscard]] bool lacks_retention(std::string_view topic, const std::map<std::string, std::string>& config);

// The stored settings, and the week that they imply below level_with_safe_defaults.
[[nodiscard]] std::map<std::string, std::string>
with_implied_retention(std::string_view topic, std::map<std::string, std::string> stored, int32_t level);

// Writes the node's default into a new topic. Restored and mirrored topics keep what their source kept.
void add_default_retention(create_topic_request& request, int64_t default_ms, int32_t level);
// A change that leaves a topic without retention.ms must not imply the week. `chosen`: its settings before.
void prevent_implied_retention(alter_topic_request& request, std::map<std::string, std::string> chosen,
                               int32_t level);

} // namespace pessoa
