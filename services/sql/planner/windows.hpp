// Plans tumble, hop and session. Throws refusal.
#pragma once

#include "services/sql/planner/plan.hpp"

namespace pessoa::sql {

// Requires: is_window(call). `rows_change`: a row can be taken back.
window_plan compile_window(const syntax& call, const expression_compiler& compiler, bool rows_change,
                           std::vector<std::string>& warnings);

[[noreturn]] void refuse_second_window(const syntax& call);
// For a node behind a window that is no key of the groups. Returns unless it seems to mean a bound.
void refuse_misnamed_bound(const syntax& node);

} // namespace pessoa::sql
