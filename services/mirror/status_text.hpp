// The state of mirrors, for people.
#pragma once

#include "services/common/program/console.hpp"
#include "services/common/reports/mirror_status.hpp"

namespace pessoa::cli {

// "orders[0,2] is stopped: REASON". Partitions of one topic with the same state and reason share a line.
[[nodiscard]] std::vector<std::string> state_lines(const std::vector<mirrored_partition>& partitions);
// Likewise, of those that are not healthy; then what is left out.
[[nodiscard]] std::vector<std::string> problem_lines(const mirror_status& status);

// A table with the problems below it, or JSON.
void print_mirror_status(console& term, const mirror_status& status, bool as_json);

} // namespace pessoa::cli
