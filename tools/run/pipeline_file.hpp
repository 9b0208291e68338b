// Reads a file into its parts, with all checks that need no connection.
#pragma once

#include "tools/run/command.hpp"
#include "tools/run/part.hpp"

namespace pessoa::run {

struct pipeline {
  std::shared_ptr<const surroundings> around;
  std::vector<part> parts; // sources, sinks, queries, workers
  std::set<std::string> declared_topics = {};
};

struct file_request {
  std::string path;
  program::connection_options connection = {};
  std::optional<std::string> state_dir = {};
  connect::client_table client = connect::client_table::read;
};

// It may have no part. Error: invalid_config, with the line of the first mistake.
client::result<pipeline> read_pipeline(const file_request& wanted, const connector_types& types);

} // namespace pessoa::run
