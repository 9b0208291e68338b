// Spreads replicas and preferred leaders evenly over the nodes. It counts them; protocol/load/ looks at traffic and sizes.
//
// The measure is the sum of squared counts on three levels: the racks of each partition, the nodes of each topic, the nodes
// of all topics. Every change lowers it on one level and raises none before that. Running moves count as done. So balancing
// ends, and cannot flap. Pinned partitions, and those that are not fully in sync, are counted and left alone.
// A topic's leader rack comes before all levels: each partition gets a replica there, and those replicas come first.
// docs/internals/protocols/moves.md.
#pragma once

#include "protocol/metadata/metadata_image.hpp"
#include "schema/seams/clock.hpp"

#include <set>

namespace pessoa::protocol {

// Both return the next portion of records, and none when nothing can be improved. `linked`: the nodes that the controller
// hears.

// Sets targets (move_planner.hpp).
metadata_records balance_replicas(const metadata_image& image, const std::set<node_id>& linked);
// Reorders replica lists, along a chain of nodes if need be. The nodes of `unreliable` take no part.
metadata_records balance_leaders(const metadata_image& image, const std::set<node_id>& linked,
                                 const std::set<node_id>& unreliable);

// After a search that found nothing. Each visits all replicas, so a large cluster searches less often while it changes.
duration pause_after_balancing(const metadata_image& image);

} // namespace pessoa::protocol
