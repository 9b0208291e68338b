#include "schema/default_retention.hpp"

#include "schema/feature_level.hpp"
#include "schema/internal_topics.hpp"
#include "schema/kafka_topic_config.hpp"

namespace pessoa {

namespace {

// In any policy: release 0.6 shows the week for a compacted topic too, and applies it when the policy changes.
bool is_retention_unset(std::string_view topic, const std::map<std::string, std::string>& config) {
  return !is_internal_topic(topic) && topic != schemas_topic
         && !config.contains(std::string{retention_setting});
}

// Release 0.6 lets the policy of a topic with index.keys delete only together with a retention.ms, so its week never counts.
bool implies_week(std::string_view topic, const std::map<std::string, std::string>& config) {
  if (!is_retention_unset(topic, config)) return false;
  if (!config.contains(std::string{index_keys_setting})) return true;
  const auto settings = topic_config::from(config);
  return !settings || !settings->index_keys || settings->removes();
}

} // namespace

bool lacks_retention(std::string_view topic, const std::map<std::string, std::string>& config) {
  if (!is_retention_unset(topic, config)) return false;
  const auto policy = config.find("cleanup.policy");
  topic_config settings;
  return policy == config.end()
         || (set_kafka_setting(settings, policy->first, policy->second) && settings.removes());
}

std::map<std::string, std::string>
with_implied_retention(std::string_view topic, std::map<std::string, std::string> stored, int32_t level) {
  if (level < level_with_safe_defaults && implies_week(topic, stored))
    stored.emplace(retention_setting, std::to_string(former_retention_ms));
  return stored;
}

void add_default_retention(create_topic_request& request, int64_t default_ms, int32_t level) {
  const auto wanted_ms =
      request.restore_source == 0 && lacks_retention(request.name, request.config) ? default_ms : -1;
  if ((wanted_ms >= 0 || level < level_with_safe_defaults)
      && is_retention_unset(request.name, request.config))
    request.config.emplace(retention_setting, std::to_string(wanted_ms));
}

void prevent_implied_retention(alter_topic_request& request, std::map<std::string, std::string> chosen,
                               int32_t level) {
  if (level >= level_with_safe_defaults || request.restore_source != 0) return;
  if (request.replaces_config) chosen.clear();
  for (const auto& [key, value] : request.config)
    chosen[key] = value;
  std::erase_if(chosen, [](const auto& setting) { return setting.second.empty(); });
  if (is_retention_unset(request.name, chosen)) request.config[std::string{retention_setting}] = "-1";
}

} // namespace pessoa
