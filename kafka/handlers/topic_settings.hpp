// A topic's settings as Kafka shows them: value, where it comes from, type, and the broker's name for it. All of it is
// made from the table in schema/topic_config.cpp.
#pragma once

#include "api/front.hpp"
#include "api/rights.hpp"
#include "schema/topic_config.hpp"

namespace pessoa::kafka {

// Kafka's numbers (ConfigSource, ConfigResource.Type).
enum class config_source : int8_t { topic = 1, broker = 4, default_value = 5, group = 8 };
inline constexpr int8_t topic_resource = 2, broker_resource = 4, logger_resource = 8,
                        client_metrics_resource = 16, group_resource = 32;

// The right on a resource of one of these types.
result<void> permit_settings(const api::front& to, const api::needs& operation, int8_t type,
                             const std::string& name);

struct shown_setting {
  std::string_view name;
  std::string value;
  config_type type = config_type::string;
  std::string_view about;
  std::string_view broker_name; // of the same setting of a broker; empty: there is none here
  std::string default_value;
  bool chosen = false; // set for this topic, and no default
};

// In order of name, with the values as they were given; settings without effect only if they were given.
// `chosen` is what was set; `replicas` how many copies a partition has. Without a bucket, its settings have no effect.
std::vector<shown_setting> show_settings(const topic_config& config,
                                         const std::map<std::string, std::string>& chosen, size_t replicas,
                                         bool has_bucket);

} // namespace pessoa::kafka
