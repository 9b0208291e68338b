// Elections that operators ask for: of the preferred replica, or an unclean one. No setting automates the latter.
#pragma once

#include "protocol/metadata/candidates.hpp"
#include "protocol/metadata/operator_decision.hpp"
#include "protocol/metadata/partition_draft.hpp"

namespace pessoa::protocol {

// An unclean election is recorded as a loss, and its notes give the end of each log.
// Errors: unknown_topic, unknown_partition, unknown_node, election_not_needed, preferred_leader_not_available,
// eligible_leader_not_available, unsupported_version.
result<operator_decision> elect_leader(const elect_leader_request& request, const metadata_image& image,
                                       const living_nodes& living, const candidates& said);

} // namespace pessoa::protocol
