// The topology that the flags of `pessoa streams run` describe.
#pragma once

#include "pessoa/error.hpp"
#include "pessoa/streams/topology.hpp"
#include "services/expressions/absence_watch.hpp"
#include "services/program/repeated_rows.hpp"
#include "services/query/stream_schemas.hpp"
#include "services/types/time_text.hpp"
#include "services/types/time_zone.hpp"
#include "tools/cli/streams/totals.hpp"

namespace pessoa::cli {

// The names of stored state.
inline constexpr const char *pipeline_repartition_name = "by-key", *pipeline_totals_name = "totals";

struct pipeline_options {
  using span = std::optional<std::chrono::milliseconds>;

  std::string application;
  std::vector<std::string> from;
  std::optional<std::string> where, key, value, time;
  types::time_zone time_zone;
  std::optional<types::time_unit> time_unit;
  std::vector<std::pair<std::string, std::string>> select; // names and expressions
  std::vector<aggregate_column> aggregates;
  span window, advance, session, grace;
  bool counts_days = true; // the window and its advance are written in days or longer units
  std::optional<std::string> emit;
  schemas::schema_flags schemas;
  std::optional<program::repeat_policy> repeated_rows;
  bool deletes_unmatched = false;
  bool trusts_partitions = false; // --no-repartition
  bool repartitions = false;      // by the records' own keys, for aggregates without `key`
  std::optional<streams::detail::day_calendar> calendar; // of the windows
};

// Why the flags do not go together, if they do not.
std::optional<std::string> find_contradiction(const pipeline_options& options);

// Needs no cluster. Error: invalid_argument.
client::result<void> check_expressions(const pipeline_options& options);

using warning_sink = std::function<void(const std::string&)>;

// `warn` is called now, and while the topology runs.
// `absences` gets the expressions and the records. `schemas` outlives the topology.
// Error: invalid_argument, for an expression.
client::result<streams::topology> make_pipeline(const pipeline_options& options, const std::string& to,
                                                const warning_sink& warn,
                                                const std::shared_ptr<expressions::absence_watch>& absences,
                                                query::stream_schemas& schemas,
                                                const client::cluster& cluster);

} // namespace pessoa::cli
