// Finds the trees that can take the records of streams one at a time, and so run as a stream application with many tasks:
//
//   rows    = a stream | filter, map or unnest of rows | UNION ALL of rows | rows joined with a table, if they have one stream
//   results = rows | filters and maps of one aggregate of rows
#pragma once

#include "services/sql/planner/logical_plan.hpp"
#include "services/sql/planner/plan.hpp"

#include <map>

namespace pessoa::sql {

struct stream_shape {
  std::map<size_t, syntax> window_times = {}; // by source, in terms of its own columns
  std::string definition = {};                // of the groups' state
};

// Requires: the conditions are pushed down. `key` is the result AS _key.
std::optional<stream_shape> find_stream_shape(const logical_plan& tree, const plan& of,
                                              const std::optional<syntax>& key);

// Moves the aggregate of such a tree, once it is compiled, to plan::grouping.
void split_at_groups(const logical_plan& tree, const stream_shape& shape, tree_plan& compiled, plan& out);

} // namespace pessoa::sql
