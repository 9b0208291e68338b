// Removes from a plan tree the columns that nothing reads, and notes which ones each operator must pass on.
#pragma once

#include "services/sql/planner/logical_plan.hpp"

namespace pessoa::sql {

// The columns that name an operator's row in an error: the places of its records, or else the keys of its group.
struct row_names {
  std::vector<syntax> records = {};
  std::optional<std::vector<syntax>> group = {};
};
row_names names_of_rows(const logical_plan& node);

// Sets logical_plan::needed. `results` are the columns that are read above the tree.
void prune(logical_plan& tree, const std::vector<syntax>& results);

} // namespace pessoa::sql
