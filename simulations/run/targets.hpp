// Finds the nodes that a target means at this moment. Only reads: the run goes on as it would have.
#pragma once

#include "simulations/run/fault.hpp"
#include "simulations/world/world.hpp"

namespace pessoa::sim {

// Roles are taken from the newest metadata that a running node has. Error: not_found, with the reason.
result<std::vector<node_place*>> resolve(world& in, const target& who);

// The role for which the node was chosen, or else its roles: "leader of t1/0", "controller". May be empty.
std::string role_of(world& in, const node_place& node, const target& who);

// For a fault that the seed has drawn.
target target_of(node_place& node);

} // namespace pessoa::sim
