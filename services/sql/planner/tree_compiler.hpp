// Compiles the expressions of a plan tree, inputs first, so that each column has its type before it is read.
#pragma once

#include "services/sql/planner/logical_plan.hpp"
#include "services/sql/planner/operator_plan.hpp"
#include "services/sql/planner/planner.hpp"

namespace pessoa::sql {

// Completes the sources of `out`, and sets its links. Requires: the tree is pruned. Throws refusal.
// `typed_results` gets an expression for each of these columns, for its type.
operator_plan compile_tree(const logical_plan& tree, const plan_options& options, plan& out,
                           const std::vector<syntax>& results, expressions& typed_results,
                           const std::map<size_t, syntax>& window_times);

} // namespace pessoa::sql
