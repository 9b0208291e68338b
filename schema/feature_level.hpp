// The feature level: a number for what the nodes of a cluster can read of each other's records.
//
// A release that writes something at which older ones stop or refuse to serve has a higher level, and its nodes register with
// it. The cluster's level is that of its oldest node, and never goes down. Until the cluster has a level, whatever needs that
// level is refused (protocol/metadata/feature_rules.hpp).
#pragma once

#include "schema/error.hpp"
#include "schema/ids.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa {

// That of release 0.6. A controller raises stored metadata to it before any other decision, and no node serves clients below it.
inline constexpr int32_t oldest_feature_level = 5;
// That of release 0.7.
inline constexpr int32_t level_with_safe_defaults = 6;
inline constexpr int32_t newest_feature_level = level_with_safe_defaults;
// Replay: a log must give the image that it gave when it was written.
inline constexpr int32_t level_with_history = 2, level_with_distinct_losses = 3;

inline constexpr std::string_view upgrade_remedy =
    "stop all older nodes and start them with release 0.7 or later, or finish the upgrade to 0.6 first";
// Refuses a node, such as "node 2", that runs a release before 0.6.
[[nodiscard]] error release_too_old(const std::string& who, const std::string& evidence = "");

// Why the cluster lacks a level, given the nodes that lack it. Without such nodes it is about to be raised, and the error is retriable.
[[nodiscard]] error feature_level_missing(const std::vector<node_id>& older_nodes);

} // namespace pessoa
