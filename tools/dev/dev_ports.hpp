// The ports of development clusters: the defaults, or others where they are taken.
//
// A port that is chosen lies below the kernel's range for outgoing connections, or it might belong to one of
// those when the node starts again. A free port may be taken before the node listens there.
#pragma once

#include "tools/dev/dev_cluster.hpp"

#include <set>

namespace pessoa::dev {

// The first port that the kernel gives to outgoing connections.
uint16_t outgoing_ports_begin();

// `wanted` if it is free and not `spoken_for`, else another one; 0 when there is none. Of each `turn` the others come in
// another order, so that two that begin at once part ways.
uint16_t choose_port(uint16_t wanted, const std::set<uint16_t>& spoken_for, unsigned turn);

// For a node of `dev run`: the system chooses each.
inline node_addresses random_ports() {
  return {any_loopback_port, any_loopback_port, any_loopback_port, any_loopback_port};
}

// The ports of other clusters' nodes, and of the other nodes of this one, running or stopped.
std::set<uint16_t> ports_of_others(const program::profile_store& store, const dev_cluster& cluster,
                                   const dev_node& node);

// Gives the node an address for each listener: the one it had if that is free, else the default of its place,
// else another one. Reports each that is neither.
void choose_ports(program::console& term, const dev_cluster& cluster, dev_node& node, unsigned turn);

} // namespace pessoa::dev
