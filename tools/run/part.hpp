// A source, query, sink or worker of a file.
#pragma once

#include "services/connect/command/config_file.hpp"
#include "services/program/metrics_output.hpp"
#include "services/program/needed_rights.hpp"

namespace pessoa::run {

// All parts of one reading of the file share it.
struct surroundings {
  connect::config_file config;
  program::connection_options connection; // with the file's bootstrap
  std::optional<std::string> state_dir;
};

struct part {
  std::string name;                         // "query.totals"
  std::vector<std::string> inputs, outputs; // topics; * stands for any text
  // Until the console's token asks for a stop, or it fails. Returns the exit status.
  std::function<int(program::console&, const program::metrics_output&)> run;
  // -- connectors have these together ---
  // Prints its findings, and changes nothing. `has_inputs`: all exist.
  std::function<bool(program::console&, const client::cluster&, bool has_inputs)> check = {};
  program::needed_rights rights = {};
  bool may_overlap = false; // it can start while its former self is still stopping
  // -- set by the file ---
  std::string settings = {};                       // all that it runs by, secrets too
  std::vector<std::string> declared_topics = {};   // that it uses, and `pessoa apply` creates
  std::map<std::string, std::string> writers = {}; // of its other inputs, where the file has one
};

} // namespace pessoa::run
