// Derives the key of a view's results from its plan tree: the groups, or the keys of the joined rows.
#pragma once

#include "services/sql/planner/logical_plan.hpp"
#include "services/sql/planner/plan.hpp"

namespace pessoa::sql {

// A join that should have one match keeps the key of its first table. Where a row has several all the same, as it can in a
// table without a description, each of them has the full key.
struct result_key {
  syntax usual;
  std::optional<syntax> full; // none: it is the same
};

// It gives a union the column that tells its rows apart.
result_key derive_key(logical_plan& tree, column_registry& registry, const plan& of, bool copies_stored_keys);

} // namespace pessoa::sql
