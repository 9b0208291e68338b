// Traces the results of a plan tree to its sources, so that they can be described.
#pragma once

#include "services/sql/planner/logical_plan.hpp"
#include "services/sql/planner/name_scope.hpp"
#include "services/sql/planner/result_description.hpp"

namespace pessoa::sql {

// `compiled` has an expression for each result. `key` is the usual one of result_keys.hpp; none if the statement chooses it.
// Requires: `of` has the compiled tree.
traced_results trace_results(const logical_plan& tree, const result_items& results,
                             const expressions& compiled, const std::optional<syntax>& key, const plan& of);

} // namespace pessoa::sql
