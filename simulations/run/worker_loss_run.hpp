// A cluster loses committed records that a real worker has written: of a changelog, or a source's output or positions.
//
// The checkers of the other runs rely on a cluster that loses nothing, so only those of the workers run here.
#pragma once

#include "simulations/run/run.hpp"

#include <cstdint>

namespace pessoa::sim {

inline constexpr const char* state_check = "stale_state_is_rebuilt";
inline constexpr const char* state_check_about =
    "after a return to older disks, a stream worker's totals are those of the input that is left";
inline constexpr const char* output_check = "sources_notice_losses";
inline constexpr const char* output_check_about =
    "a source blocks if, and only if, its output has lost records";
inline constexpr const char* proof_check = "lost_state_stops_workers";
inline constexpr const char* proof_check_about =
    "a worker whose changelog or positions have lost records stops before a wrong total or a repeated record";

// Requires: `what` is concrete, and its loss strikes_workers().
outcome run_worker_loss(const scenario& what, uint64_t seed);

} // namespace pessoa::sim
