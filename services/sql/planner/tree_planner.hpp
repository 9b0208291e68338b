// Plans a query that ends, or a view: binds it, moves its conditions down, prunes its columns, and compiles it.
#pragma once

#include "services/sql/planner/planner.hpp"

namespace pessoa::sql {

// The first of _key, _value and _time that is the alias of a result; else null. A plain _key stays a member of the value.
const char* find_record_alias(const query_syntax& query);

// Requires: `out` has only its zone, its wording, its warnings and whether it ends. Throws refusal.
void plan_tree(const statement& of, const plan_options& options, plan& out);

} // namespace pessoa::sql
