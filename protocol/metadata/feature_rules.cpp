#include "protocol/metadata/feature_rules.hpp"

#include "schema/base/joined.hpp"
#include "schema/feature_level.hpp"
#include "schema/kafka_topic_config.hpp"
#include "schema/limits.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

// "node 2 and node 3"
std::string nodes_below(int32_t level, const metadata_image& image) {
  std::string out;
  for (auto& [id, node] : image.nodes())
    if (node.registration.feature_level < level)
      out += (out.empty() ? "node " : " and node ") + std::to_string(id.value());
  return out;
}

} // namespace

metadata_records raise_feature_level(const metadata_image& image, const node_registered* coming,
                                     const std::set<node_id>& lost) {
  auto lowest = coming != nullptr ? coming->feature_level : newest_feature_level;
  for (auto& [id, node] : image.nodes()) {
    bool replaced = lost.count(id) > 0 && image.load(id).replicas == 0;
    if (!replaced && (coming == nullptr || id != coming->node))
      lowest = std::min(lowest, node.registration.feature_level);
  }
  if (lowest <= image.feature_level() || (coming == nullptr && image.nodes().empty())) return {};
  return {feature_level_raised{lowest}};
}

size_t replica_limit(const metadata_image& image) {
  return image.feature_level() >= feature_level_5 ? partitions_per_node_max
                                                  : partitions_per_node_before_level_5_max;
}

result<void> check_feature_level(const node_registered& coming, const metadata_image& image) {
  if (coming.feature_level >= image.feature_level()) return {};
  return error{ec::unsupported_version,
               joined("node ", coming.node, " runs an older release than this cluster needs (feature level ",
                      coming.feature_level, ", and the cluster has ", image.feature_level(),
                      "): install the release of the other nodes")};
}

result<void> check_level(int32_t level, std::string_view what, const metadata_image& image) {
  if (image.feature_level() >= level) return {};
  return error{ec::unsupported_version, joined(what, " when all nodes run a release that knows it: upgrade ",
                                               nodes_below(level, image), " first")};
}

result<void> check_settings_readable(const std::map<std::string, std::string>& config,
                                     const std::map<std::string, std::string>& before,
                                     const metadata_image& image) {
  for (const auto& [name, value] : config)
    if (image.feature_level() < feature_level_2 && !topic_config{}.set(name, value))
      return check_level(feature_level_2, joined(name, '=', pessoa::quoted(value), " can be set"), image);
  for (auto& setting : topic_config_keys()) {
    auto wanted = config.find(std::string{setting.name});
    if (image.feature_level() >= setting.feature_level || wanted == config.end()) continue;
    if (auto old = before.find(wanted->first); old != before.end() && old->second == wanted->second) continue;
    if (image.feature_level() >= feature_level_2 && is_bucket_setting(setting.name)
        && !asks_for_bucket(setting.name, wanted->second))
      continue;
    return check_level(setting.feature_level, joined(setting.name, " can be set"), image);
  }
  return {};
}

} // namespace pessoa::protocol
