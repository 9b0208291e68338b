// Runs a view in this process: for --follow, which prints its changes, and for a stored one.
#pragma once

#include "services/view/view_driver.hpp"
#include "tools/cli/sql/continuous.hpp"

namespace pessoa::cli {

using line_printer = std::function<void(const std::string&)>;

// Its first plan is `query`. The arguments outlive it.
view::view_setup make_view_setup(const client::cluster& cluster, const query::planned_query& query,
                                 const continuous_options& options, const query_planner& plan_again,
                                 const line_printer& say, const line_printer& warn);
std::shared_ptr<view::view_driver> make_view_driver(const client::cluster& cluster, view::view_setup setup);

// Returns the exit status, after a signal or an error.
int preview_view(const client::cluster& cluster, const query::planned_query& query,
                 const continuous_options& options, const query_planner& plan_again, program::console& term);

} // namespace pessoa::cli
