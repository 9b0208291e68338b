// Places replicas: partitions are spread evenly over the nodes, within a topic and over all topics, and the
// replicas of one partition over racks. Only nodes that are up lead, and those in the topic's leader rack before others.
#pragma once

#include "protocol/metadata/metadata_image.hpp"
#include "protocol/metadata/partition_draft.hpp"

namespace pessoa::protocol {

// The nodes that are not being removed. Only these get replicas.
[[nodiscard]] size_t staying_nodes(const metadata_image& image);

// Both check replicas that an operator has chosen. Errors: invalid_replica_assignment; the second also as place().
result<void> check_replica_list(const std::vector<node_id>& replicas, const metadata_image& image);
result<void> check_assignment(const std::vector<partition_assignment>& assignment,
                              const metadata_image& image);

// Room for `count` partitions more of a topic that has `existing` ones; `turn` decides between equals. Requires: replicas is
// at least 1 and at most staying_nodes(). Errors: not_enough_replicas (no node is up), invalid_partitions (a node would hold more than it can).
result<std::vector<partition_assignment>> place(const metadata_image& image, const topic_config& settings,
                                                size_t replicas, size_t count, size_t turn,
                                                const std::vector<partition_state>& existing);

} // namespace pessoa::protocol
