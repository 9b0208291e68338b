// Runs an INSERT as a worker of a view.
#pragma once

#include "tools/cli/sql/continuous.hpp"

namespace pessoa::cli {

// Whether an INSERT is a view although its statement could take one record at a time: it has run as one, or it copies a table.
// The copy stays plain if the table loses rows, whose results must stay, or if the output is no table.
client::result<bool> prefers_view(const client::cluster& cluster, const sql::statement& parsed,
                                  const continuous_options& options);

// Returns the exit status, after a signal, an error, or the start of another statement under its name.
int run_stored_view(const client::cluster& cluster, const query::planned_query& query,
                    const schemas::record_schemas& schemas, const std::string& target,
                    const continuous_options& options, const query_planner& plan_again,
                    program::console& term);

} // namespace pessoa::cli
