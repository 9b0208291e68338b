// Where the logs of many partitions begin and end, and the times of some of their records: the inputs of a group's lag.
// A partition that does not answer is left out.
#pragma once

#include "api/front.hpp"
#include "api/other_nodes.hpp"

namespace pessoa::api {

// The offsets in one set of queries; each may cost a read from the disk.
inline constexpr size_t queried_offsets_max = 1000;

// Of this node's in-sync replicas.
kj::Promise<std::vector<actors::partition_status>> local_replica_statuses(front& node,
                                                                          const replica_queries& queries);

// Also asks the leaders of the other partitions, with one call to each node.
kj::Promise<std::vector<actors::partition_status>> gather_replica_statuses(front& node, other_nodes& others,
                                                                           const replica_queries& queries);

} // namespace pessoa::api
