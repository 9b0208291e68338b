// The controller's decisions about the feature level of the cluster (schema/feature_level.hpp): when it rises, and what is
// refused before.
#pragma once

#include "protocol/metadata/metadata_image.hpp"

#include <set>

namespace pessoa::protocol {

// The record that raises the level to that of the oldest node, whether it is up or not; none if the cluster has that level.
// `coming` is about to be registered. Nodes that are `lost` and have no replicas do not count.
metadata_records raise_feature_level(const metadata_image& image, const node_registered* coming = nullptr,
                                     const std::set<node_id>& lost = {});

// A node that cannot read what the others write stays out. Error: unsupported_version, with the remedy.
result<void> check_feature_level(const node_registered& coming, const metadata_image& image);

// Every node has to read all settings of a topic, or it stops. `before` are those that the topic has already.
// Error: unsupported_version, with the nodes that have to be upgraded.
result<void> check_settings_readable(const std::map<std::string, std::string>& config,
                                     const std::map<std::string, std::string>& before,
                                     const metadata_image& image);

// The most replicas that a node may get. Below feature level 5, the fence of a node with more would not fit a message.
[[nodiscard]] size_t replica_limit(const metadata_image& image);

// Error: unsupported_version, which says that `what` needs the level and names the nodes to upgrade.
result<void> check_level(int32_t level, std::string_view what, const metadata_image& image);

} // namespace pessoa::protocol
