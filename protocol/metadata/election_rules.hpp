// Elections that operators ask for: of the preferred replica, of the best log without further waiting, or an unclean one. No setting
// automates the last.
#pragma once

#include "protocol/metadata/candidates.hpp"
#include "protocol/metadata/operator_decision.hpp"
#include "protocol/metadata/partition_draft.hpp"

namespace pessoa::protocol {

// The records that make the chosen replica the leader; none if it cannot lead.
metadata_records elect_chosen(partition_draft draft, const candidates::choice& chosen);

// An unclean election is recorded as a loss, and its notes give the end of each log.
// Errors: unknown_topic, unknown_partition, unknown_node, election_not_needed, preferred_leader_not_available,
// eligible_leader_not_available, leader_not_available, unsupported_version.
result<operator_decision> elect_leader(const elect_leader_request& request, const metadata_image& image,
                                       const living_nodes& living, const candidates& said);

} // namespace pessoa::protocol
