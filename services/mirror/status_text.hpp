// The state of mirrors, for people.
#pragma once

#include "services/program/console.hpp"
#include "services/reports/mirror_status.hpp"

namespace pessoa::mirror {

// "orders[0,2] is stopped: REASON". Partitions of one topic with the same state and reason share a line.
[[nodiscard]] std::vector<std::string>
state_lines(const std::vector<reports::mirrored_partition>& partitions);
// Likewise, of those that are not healthy; then what is left out.
[[nodiscard]] std::vector<std::string> problem_lines(const reports::mirror_status& status);

// A table with the problems below it, or JSON.
void print_mirror_status(program::console& term, const reports::mirror_status& status, bool as_json);

} // namespace pessoa::mirror
