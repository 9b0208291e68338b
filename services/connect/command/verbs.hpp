// The verbs of `pessoa connect`. Each returns the exit status.
#pragma once

#include "schema/host_port.hpp"
#include "services/connect/command/config_file.hpp"
#include "services/program/metrics_output.hpp"
#include "services/program/needed_rights.hpp"
#include "services/program/served_tls.hpp"

namespace pessoa::connect {

struct command_options {
  program::connection_options connection;
  std::string name; // of a connector
  std::vector<std::string> tables;
  std::optional<host_port> http_address;
  program::served_tls http_tls;
  bool ends = false, yes = false, as_json = false, all_rows = false;
  std::set<std::string> created_topics; // for `check`: by other parts of the file
  // Before the connectors run. The URL of the HTTP listener may be empty.
  std::function<void(const client::cluster&, const std::string& http_url)> introduce;
};

// run_command() for a program that knows schemas.
int run_command(int argc, const char* const* argv, const registry& types,
                const extension_reader& read_extensions);

// --http-listen, which has that description, and the flags that protect it.
void add_http_listener(const program::command& to, command_options& into, const std::string& about);

result<program::needed_rights> find_rights(const config_file& config);

int run_connectors(program::console& term, const command_options& o, const config_file& config);
// The connector of this name, as a part of `pessoa run`.
int run_connector(program::console& term, const program::connection_options& connection,
                  const config_file& config, const std::string& name, const program::metrics_output& report);
int check_connectors(program::console& term, const command_options& o, const config_file& config);
int reset_connector(program::console& term, const command_options& o, const config_file& config);
int request_snapshot(program::console& term, const command_options& o, const config_file& config);
int acknowledge_loss(program::console& term, const command_options& o, const config_file& config);
int list_connectors(program::console& term, const command_options& o);
int show_status(program::console& term, const command_options& o);

} // namespace pessoa::connect
