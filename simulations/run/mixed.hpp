// The draws of a mixed scenario: any two workloads, operations or faults meet in some seed.
//
// Each draw has its own randomness, by its name, so that adding or removing one shifts no other.
#pragma once

#include "simulations/run/scenario.hpp"

namespace pessoa::sim {

// The kinds of faults that it draws from: all after which every checker stays on.
const std::vector<std::string>& mixed_fault_kinds();

// The scenario that the seed draws if `what` is mixed, and else `what` itself; in both cases with a bucket and its settings, or
// without one. The result is never mixed, and is its own concrete scenario.
scenario concrete_scenario(const scenario& what, uint64_t seed);

} // namespace pessoa::sim
