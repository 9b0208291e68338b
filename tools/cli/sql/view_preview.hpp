// Runs a view under --follow, and prints each change of its results.
#pragma once

#include "tools/cli/sql/continuous.hpp"

namespace pessoa::cli {

// Requires: the plan has a tree. Returns the exit status, after a signal or an error.
int preview_view(const client::cluster& cluster, const query::planned_query& query,
                 const continuous_options& options, program::console& term);

} // namespace pessoa::cli
