// The output of `pessoa lake`.
#pragma once

#include "services/connect/command/verbs.hpp"

#include <string>

namespace pessoa::lake {

// The lines with which each reader opens the tables of these sinks. `http_url` may be empty.
void print_reader_lines(program::console& term, const connect::config_file& config,
                        const client::cluster& cluster, const std::string& http_url);

// pessoa lake verify. Returns the exit status.
int verify_tables(program::console& term, const connect::command_options& o,
                  const connect::config_file& config);

} // namespace pessoa::lake
