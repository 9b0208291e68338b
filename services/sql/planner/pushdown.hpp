// Moves each condition of a plan tree as far down as it can go, and orders inner joins so that each has a key.
#pragma once

#include "services/sql/planner/logical_plan.hpp"

namespace pessoa::sql {

// The first input of a join stays the first. In a view, conditions with now() become filters on the clock. Throws refusal
// for a cross product that the statement does not ask for.
logical_plan push_down(logical_plan tree, bool is_view);

} // namespace pessoa::sql
