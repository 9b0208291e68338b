// The `expect` table of a scenario: what its author demands of a run beyond the checkers.
#pragma once

#include "simulations/run/scenario.hpp"
#include "simulations/workload/history.hpp"

namespace pessoa::sim {

inline constexpr const char* expectations_check = "expectations_hold";

// At the end of the run. `load_began` is the story's time 0.
void check_expectations(world& in, const expectations& wanted, const history& past, world_time load_began);

} // namespace pessoa::sim
