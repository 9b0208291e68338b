// Plans how a view's results get the header that tells JSON's null from NULL (schema/row_headers.hpp).
#pragma once

#include "services/sql/planner/logical_plan.hpp"
#include "services/sql/planner/operator_plan.hpp"
#include "services/sql/planner/result_description.hpp"

namespace pessoa::sql {

// Adds a column for the header of each source that has JSON columns, and whose rows reach the results. Returns them by source.
std::map<size_t, syntax> add_json_nulls(logical_plan& rows, column_registry& registry, const plan& of);
// The results that pass a JSON column of the source on.
json_results find_json_results(const traced_results& traced, size_t source, const plan& of);

} // namespace pessoa::sql
