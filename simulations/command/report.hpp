// One line of JSON for each seed, and the reports on a batch.
#pragma once

#include "simulations/command/batch.hpp"

#include <optional>
#include <string>

namespace pessoa::sim {

// `rerun`: whether a second run of the seed gave the same trace; nullopt: there was none.
std::string json_line(const outcome& of, std::optional<bool> rerun);

// How fast it went, and how busy the world was.
std::string speed_report(const batch_result& of);

// In how many percent of a batch's seeds each probe was reached. Marked: what was never reached, and in a batch of 1,000
// seeds or more what was reached in fewer than one of 1,000.
std::string probe_report(const batch_result& of);

} // namespace pessoa::sim
