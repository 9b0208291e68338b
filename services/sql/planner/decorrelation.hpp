// Turns a subquery of an expression into a join with the rows of its enclosing query. Throws refusal.
//
// The conditions that read those rows rise to the join. An equality rises through an aggregate or a top by becoming one more
// key of its groups. Where anything else stops them, the subquery is joined there with the distinct values that it reads
// (outer_rows), and equalities with those values rise instead.
#pragma once

#include "services/sql/planner/logical_plan.hpp"

namespace pessoa::sql {

// Gives each row of `outer` the column `mark`: whether the subquery has a row for it.
void join_existence(logical_plan& outer, logical_plan subquery, const syntax& mark,
                    column_registry& registry);

// Whether it has exactly one row, in the form that join_totals() takes.
bool is_one_row_of_totals(const logical_plan& subquery);
// Gives each row of `outer` the columns of the subquery's row. Requires: is_one_row_of_totals(subquery).
void join_totals(logical_plan& outer, logical_plan subquery, column_registry& registry);

} // namespace pessoa::sql
