// The output of `pessoa lake`.
#pragma once

#include "services/connect/command/verbs.hpp"

#include <string>

namespace pessoa::connect::iceberg {

// The lines with which each reader opens the tables of these sinks. `http_address` may be empty.
void print_reader_lines(cli::console& term, const config_file& config, const client::cluster& cluster,
                        const std::string& http_address);

// pessoa lake verify. Returns the exit status.
int verify_tables(cli::console& term, const command_options& o, const config_file& config);

} // namespace pessoa::connect::iceberg
