// Plans a query that ends, or a view: binds it, moves its conditions down, prunes its columns, and compiles it.
#pragma once

#include "services/sql/planner/planner.hpp"

namespace pessoa::sql {

// Whether a result is written with AS _key. A plain _key stays a member of the value.
bool has_key_alias(const query_syntax& query);

// Requires: `out` has only its zone, its wording, its warnings and whether it ends. Throws refusal.
void plan_tree(const statement& of, const plan_options& options, plan& out);

} // namespace pessoa::sql
