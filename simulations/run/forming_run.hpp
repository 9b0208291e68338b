// A seed of a scenario with `founders`: empty nodes start in any order, and are killed, wiped and cut off at every step
// of forming. Then all addresses change, and at last most nodes are wiped. There are no clients.
//
// With one founder, the first node has --new alone and the others --join. Otherwise all have --new and one list.
#pragma once

#include "simulations/run/run.hpp"

namespace pessoa::sim {

// Requires: what.founders > 0.
outcome run_forming(const scenario& what, uint64_t seed);

} // namespace pessoa::sim
