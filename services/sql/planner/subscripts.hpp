// Makes tags[1] an operation on the column tags where that is an array of PostgreSQL, whose cell is text.
#pragma once

#include "services/sql/planner/plan.hpp"

namespace pessoa::sql {

// Requires: its names are resolved, and `sources` are its own.
void resolve_subscripts(statement& of, const std::vector<source_plan>& sources);

} // namespace pessoa::sql
