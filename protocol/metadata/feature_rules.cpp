#include "protocol/metadata/feature_rules.hpp"

#include "schema/base/joined.hpp"
#include "schema/default_retention.hpp"
#include "schema/feature_level.hpp"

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

std::vector<std::string> describe_written_retentions(const metadata_records& proposed,
                                                     const metadata_image& image) {
  constexpr size_t line_bytes_max = 1000;
  const auto ends_the_week = [](const metadata_record& record) {
    const auto* raised = std::get_if<feature_level_raised>(&record);
    return raised != nullptr && raised->level >= level_with_safe_defaults;
  };
  std::vector<std::string> out;
  if (image.feature_level() >= level_with_safe_defaults || std::ranges::none_of(proposed, ends_the_week))
    return out;
  for (const auto& [id, topic] : image.topics()) {
    if (with_implied_retention(topic.name, topic.config, image.feature_level()) == topic.config) continue;
    if (out.empty() || out.back().size() > line_bytes_max)
      out.push_back("the upgrade writes retention.ms=7d into these topics, which had it by default: "
                    + topic.name);
    else
      out.back() += ", " + topic.name;
  }
  return out;
}

result<void> check_feature_level(const node_registered& coming, const metadata_image& image) {
  if (coming.feature_level >= image.feature_level()) return {};
  if (coming.feature_level < oldest_feature_level) return release_too_old(joined("node ", coming.node));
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

bool has_unfinished_upgrade(node_id self, const metadata_image& stored) {
  // Without its own registration, the node has only copied a part of the log.
  if (stored.find_node(self) == nullptr) return false;
  return stored.feature_level() < oldest_feature_level
         || std::ranges::any_of(stored.nodes(), [](const auto& entry) {
              return entry.second.registration.feature_level < oldest_feature_level
                     && !entry.second.marks.lost;
            });
}

error refuse_older_peer(node_id other, std::optional<int32_t> registered, int32_t level,
                        bool is_upgrade_unfinished) {
  // While a node copies the log, it passes through the lower levels of the past.
  const bool is_current = is_upgrade_unfinished || level >= oldest_feature_level;
  const bool is_older = is_current && registered && *registered < oldest_feature_level;
  if (!is_older && !is_upgrade_unfinished) return {};
  return {
      ec::unsupported_version,
      joined("node ", other,
             is_older
                 ? " runs a release before 0.6 (or did when it last registered): "
                 : " runs release 0.6 or an earlier one, and this node began with metadata from before 0.6: ",
             // Once the level is raised, a node of 0.6 would be refused in the same way.
             level < oldest_feature_level ? upgrade_remedy : "start it with release 0.7 or later")};
}

error refuse_older_cluster(const metadata_image& image) {
  for (const auto& [id, node] : image.nodes())
    if (node.registration.feature_level < oldest_feature_level) return release_too_old(joined("node ", id));
  return release_too_old("the controller");
}

} // namespace pessoa::protocol
