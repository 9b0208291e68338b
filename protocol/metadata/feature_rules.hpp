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

// Lines for the log that name the topics into which the `proposed` records write the retention of release 0.6.
[[nodiscard]] std::vector<std::string> describe_written_retentions(const metadata_records& proposed,
                                                                   const metadata_image& image);

// A node that cannot read what the others write stays out. Error: unsupported_version, with the remedy.
result<void> check_feature_level(const node_registered& coming, const metadata_image& image);

// Whether node `self`, which starts with this metadata, has to finish the upgrade from a release before 0.6: the level is too
// low, or was raised without a node that still counts. Nodes of release 0.6 cannot take part in that.
[[nodiscard]] bool has_unfinished_upgrade(node_id self, const metadata_image& stored);

// Why a node links to no `other` that lacks peer::version_with_gate; ec::none: it does link. `registered` is the level of the
// other's last registration, and `level` the cluster's.
[[nodiscard]] error refuse_older_peer(node_id other, std::optional<int32_t> registered, int32_t level,
                                      bool is_upgrade_unfinished);

// Why a node cannot enter a cluster that stays below oldest_feature_level.
[[nodiscard]] error refuse_older_cluster(const metadata_image& image);

// Error: unsupported_version, which says that `what` needs the level and names the nodes to upgrade.
result<void> check_level(int32_t level, std::string_view what, const metadata_image& image);

} // namespace pessoa::protocol
