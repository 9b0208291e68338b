// Runs a continuous query: an INSERT as a worker of its stream application, or a SELECT as a preview of that.
#pragma once

#include "services/query/query.hpp"
#include "services/schemas/record_schemas.hpp"
#include "services/streams/worker/topology_record.hpp"
#include "tools/cli/sql/earlier_results.hpp"
#include "tools/cli/streams/worker_command.hpp"

namespace pessoa::cli {

struct continuous_options {
  worker_flags worker; // its memory is that of --memory
  std::optional<std::string> name;
  std::optional<std::chrono::milliseconds> grace;
  std::chrono::milliseconds step_interval{25}; // the least time between two steps of a view
  std::string statement = {};                  // with the flags that decide its results
  bool drops_unmatched = false, emits_updates = false, accepts_changed_types = false;
  earlier_results on_earlier_results = earlier_results::refuse;
  schemas::encode_options encoding = {};
  streams::topology_record earlier = {}; // of its last run
  bool is_trial = false;                 // it is planned and checked, and changes nothing

  // It has never run, or was reset.
  [[nodiscard]] bool is_new() const { return earlier.stages.empty(); }
  // Its last run had another statement.
  [[nodiscard]] bool has_changed() const;
  // Its last run was one of `pessoa streams run`, which has stored no types.
  [[nodiscard]] bool follows_flags() const;
  [[nodiscard]] bool follows_earlier_release() const;
};

using query_planner = std::function<client::result<query::planned_query>(const continuous_options&)>;

std::string application_of(const continuous_options& options, const std::string& target);

// Sets `options.name` and `options.earlier`. Error also: invalid_config, if a later release has run it.
client::result<void> recall_earlier_runs(const client::cluster& cluster, const std::string& target,
                                         continuous_options& options, program::console& term);
// The run that the next plan of an INSERT has to fit. None if it is new. `cluster` outlives it.
std::optional<sql::earlier_run> recall_types(const client::cluster& cluster, const std::string& target,
                                             const continuous_options& options);

// Those from which the next plan begins. None for a query that has begun without them, and keeps its results.
std::optional<sql::field_samples> recall_samples(const continuous_options& options);

// Leaves in the cluster an error that keeps an INSERT from starting its worker. Returns that error.
client::error report_failed_start(const client::cluster& cluster, const std::optional<std::string>& target,
                                  const continuous_options& options, client::error why);

// Returns the exit status, after a signal or an error. An INSERT calls `plan_again` when the description of a source has
// changed, and goes on with that plan.
int run_continuous(const client::cluster& cluster, const query::planned_query& query,
                   const schemas::record_schemas& schemas, const std::optional<std::string>& target,
                   const continuous_options& options, const query_planner& plan_again,
                   program::console& term);

} // namespace pessoa::cli
