#include "kafka/handlers/topic_settings.hpp"

#include "schema/kafka_topic_config.hpp"

#include <algorithm>

namespace pessoa::kafka {

namespace {

constexpr std::string_view no_effect_note = "has no effect here, and is stored for tools that compare it";

bool has_no_effect(std::string_view name, std::string_view value) {
  const auto kind = classify_setting(name, value);
  return kind && *kind == setting_kind::no_effect;
}

// 0 follows the replication factor; clients are shown the resulting number.
std::string effective_insync(size_t replicas) { return std::to_string(replicas <= 2 ? 1 : replicas / 2 + 1); }

} // namespace

std::vector<shown_setting> show_settings(const topic_config& config,
                                         const std::map<std::string, std::string>& chosen, size_t replicas,
                                         bool has_bucket) {
  auto now = config.entries(), by_default = topic_config{}.entries();
  std::vector<shown_setting> out;
  for (auto& key : topic_config_keys()) {
    std::string name{key.name};
    if (!has_bucket && is_bucket_setting(name)) {
      if (chosen.contains(name))
        out.push_back({key.name, chosen.at(name), key.kafka_type, no_effect_note, {}, {}, true});
      continue;
    }
    if (is_index_setting(name) && !chosen.contains(name)) continue;
    auto& entry = out.emplace_back();
    entry.name = key.name;
    entry.type = key.kafka_type;
    entry.about = key.about;
    entry.broker_name = key.broker_name;
    entry.chosen = chosen.contains(name);
    entry.value = entry.chosen ? chosen.at(name) : now.at(name);
    if (entry.chosen && has_no_effect(name, entry.value)) entry.about = no_effect_note;
    entry.default_value = by_default.at(name);
    if (name == "min.insync.replicas") {
      entry.default_value = effective_insync(replicas);
      if (entry.value == "0") entry.value = entry.default_value;
    }
  }
  for (const auto& [name, value] : chosen)
    if (const auto* key = find_ignored_config_key(name))
      out.push_back({key->name, value, key->type, no_effect_note, {}, {}, true});
  std::ranges::sort(out, {}, &shown_setting::name);
  return out;
}

result<void> permit_settings(const api::front& to, const api::needs& operation, int8_t type,
                             const std::string& name) {
  if (type != topic_resource && type != group_resource)
    return api::permit(to, operation, resource_kind::cluster);
  return api::permit(to, operation, type == topic_resource ? resource_kind::topic : resource_kind::group,
                     name);
}

} // namespace pessoa::kafka
