// Plans FROM and WHERE: which joins are allowed, their keys and time bounds, and where each condition is tested.
#pragma once

#include "services/sql/planner/row_scope.hpp"

namespace pessoa::sql {

// Completes the sources of `out`, and sets its stream_join and where. Throws refusal.
void plan_joins(const statement& resolved, const row_scope& rows, plan& out);

// The topics, how they are read and the keys of their joins, for the definition of stored state.
std::string define_inputs(const plan& of);

} // namespace pessoa::sql
