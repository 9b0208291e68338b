// Describes the records that a view writes: their columns, and which of those have the values of the record's key.
#pragma once

#include "services/sql/planner/logical_plan.hpp"
#include "services/sql/planner/name_scope.hpp"
#include "services/sql/planner/plan.hpp"

namespace pessoa::sql {

// `compiled` has an expression for each result. `key` is the usual one of result_keys.hpp; none if the statement chooses it.
types::record_description describe_view(const logical_plan& tree, const result_items& results,
                                        const expressions& compiled, const std::optional<syntax>& key,
                                        const plan& of);

} // namespace pessoa::sql
