// Makes tags[1] an operation on the column tags where that is an array of PostgreSQL, whose cell may be text.
#pragma once

#include "services/sql/planner/plan.hpp"

namespace pessoa::sql {

// Requires: the expression's names are resolved, and `sources` are those of its plan.
void resolve_subscripts(syntax& node, const std::vector<source_plan>& sources);

} // namespace pessoa::sql
