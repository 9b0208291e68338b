// The feature level: a number for what the nodes of a cluster can read of each other's records.
//
// A release that writes something at which older ones stop or refuse to serve has a higher level, and its nodes register with
// it. The cluster's level is that of its oldest node, and never goes down. Until the cluster has a level, whatever needs that
// level is refused (protocol/metadata/feature_rules.hpp).
#pragma once

#include "schema/error.hpp"
#include "schema/ids.hpp"

#include <cstdint>
#include <vector>

namespace pessoa {

// Groups whose coordinator assigns (Kafka's newer protocol), snapshots in place of the metadata log's beginning, and the settings
// flush.messages, flush.ms and segment.jitter.ms.
inline constexpr int32_t feature_level_1 = 1;
// Stale replicas, recorded losses, marks of nodes, the history of terms, the repair of damaged replicas, the metadata of
// group members in their records, the settings of schema/kafka_topic_config.hpp, moves, the removal of nodes, named
// Kafka listeners, restores, transactions, users and access rules.
inline constexpr int32_t feature_level_2 = 2;
// The holds and commit pauses of backups, the origins of restored topics, queues, mirrors, reads from followers, and
// leader.rack.
inline constexpr int32_t feature_level_3 = 3;
// Rehearsed restores, retries of selected dead letters, and partitions that continue from their objects in the bucket.
inline constexpr int32_t feature_level_4 = 4;
// Descriptions of topics' columns, one record for all partitions of a node that is fenced or returns, more replicas on a node, and
// balancing by load.
inline constexpr int32_t feature_level_5 = 5;
inline constexpr int32_t newest_feature_level = feature_level_5;

// Why the cluster lacks a level, given the nodes that lack it. Without such nodes it is about to be raised, and the error is retriable.
[[nodiscard]] error feature_level_missing(const std::vector<node_id>& older_nodes);

} // namespace pessoa
