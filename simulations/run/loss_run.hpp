// A cluster with a bucket loses committed records that it has uploaded, and goes on with another history.
//
// The other runs lose nothing, and their checkers of the cluster rely on that. Here the clients end at the loss and new ones begin
// after it. The bucket's checkers hold throughout, and those of the clients for each of the two histories.
#pragma once

#include "simulations/run/run.hpp"

namespace pessoa::sim {

// Requires: `what` is concrete, and has a loss.
outcome run_loss(const scenario& what, uint64_t seed);

} // namespace pessoa::sim
