// The topology that the flags of `pessoa streams run` describe.
#pragma once

#include "pessoa/error.hpp"
#include "pessoa/streams/topology.hpp"
#include "tools/cli/streams/totals.hpp"

namespace pessoa::cli {

struct pipeline_options {
  using span = std::optional<std::chrono::milliseconds>;

  std::string application;
  std::vector<std::string> from;
  std::optional<std::string> where, key, value, time;
  std::vector<std::pair<std::string, std::string>> select; // names and expressions
  std::vector<aggregate_column> aggregates;
  span window, advance, session, grace;
  std::optional<std::string> emit;
};

// Why the flags do not go together, if they do not.
std::optional<std::string> find_contradiction(const pipeline_options& options);

// Error: invalid_argument, for an expression.
client::result<streams::topology> make_pipeline(const pipeline_options& options, const std::string& to);

} // namespace pessoa::cli
