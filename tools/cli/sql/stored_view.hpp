// Runs an INSERT as a worker of a view.
#pragma once

#include "tools/cli/sql/continuous.hpp"

namespace pessoa::cli {

// Under it the view has its state and its status, as a connector has.
std::string view_name_of(const continuous_options& options, const std::string& target);
// Whether the INSERT has run as a view before. It then stays one.
bool has_run_as_view(const client::cluster& cluster, const std::string& target,
                     const continuous_options& options);

// Returns the exit status, after a signal, an error, or the start of another statement under its name.
int run_stored_view(const client::cluster& cluster, const query::planned_query& query,
                    const schemas::record_schemas& schemas, const std::string& target,
                    const continuous_options& options, const query_planner& plan_again,
                    program::console& term);

} // namespace pessoa::cli
