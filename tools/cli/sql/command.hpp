// pessoa sql [STATEMENT], and an INSERT as a part of `pessoa run`.
#pragma once

#include "services/program/connection.hpp"
#include "services/program/metrics_output.hpp"
#include "services/program/needed_rights.hpp"

namespace pessoa::cli {

// `root` is the program.
void add_sql(program::command root, program::invocation& inv);

// The functions below take the arguments of `pessoa sql`, and connect only to run them.

// Errors: invalid_argument.
result<void> check_query_flag(const std::string& flag);

struct query_outline {
  std::string application, target;
  std::vector<std::string> inputs;
  program::needed_rights rights;
};
// Error also if it is no INSERT.
client::result<query_outline> outline_query(const std::vector<std::string>& arguments);

struct query_host {
  program::connection_options connection;
  std::map<std::string, std::string> client_settings;
  program::metrics_output report = {};
  bool is_trial = false; // it is planned and checked, and changes nothing
};
// Returns the exit status. Requires: outline_query() has taken the arguments.
int run_query(const std::vector<std::string>& arguments, const query_host& host, program::console& term);

} // namespace pessoa::cli
