// The controller's decisions about moves that operators ask for. They only set targets; move_planner.hpp carries them out.
#pragma once

#include "protocol/metadata/operator_decision.hpp"
#include "protocol/metadata/partition_draft.hpp"
#include "schema/records/controller_requests.hpp"

namespace pessoa::protocol {

inline constexpr uint64_t move_rate_min = 16u << 10, move_rate_max = uint64_t{1} << 40; // bytes a second

// Errors: unknown_topic, unknown_partition, invalid_replica_assignment, invalid_replication_factor (`keep_size`),
// no_move_in_progress, unsupported_version.
result<operator_decision> move_partition(const move_partition_request& request, const metadata_image& image,
                                         const living_nodes& living);

// Errors: invalid_argument (the rate), unsupported_version.
result<operator_decision> configure_moves(const configure_moves_request& request,
                                          const metadata_image& image);

} // namespace pessoa::protocol
