// Carries out all moves. It sets the targets that repairs, removals and the replication factor need, and walks each partition
// towards its target: one replica at a time, adding before removing. The partition's leader ends each step
// (in_sync_rules.hpp). docs/internals/protocols/moves.md.
#pragma once

#include "protocol/metadata/metadata_image.hpp"

#include <set>

namespace pessoa::protocol {

// Steps that copy at one time. Balancing leaves some free, so that a repair never waits for it.
inline constexpr size_t running_steps_max = 16, balance_steps_max = 12;

// The next portion of records; none when nothing can be done now. `linked`: the nodes that the controller hears.
metadata_records plan_moves(const metadata_image& image, const std::set<node_id>& linked);

} // namespace pessoa::protocol
