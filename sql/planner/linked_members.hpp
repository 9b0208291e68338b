// The sets of members that a query matches with each other, for its runner to decide how.
#pragma once

#include "sql/evaluator/member_links.hpp"
#include "sql/planner/planner.hpp"

namespace pessoa::sql {

struct linked_members {
  std::shared_ptr<linked_use> root;
  std::vector<std::pair<size_t, size_t>> places; // sources and slots
};

// As the other make_plan(). Each matched member is in one of the `links`.
client::result<std::shared_ptr<const plan>> make_plan(statement parsed, const plan_options& options,
                                                      std::vector<linked_members>& links);

} // namespace pessoa::sql
