// The cluster that a command connects to, and the connection.
//
// -b (also --bootstrap, --bootstrap-server, --brokers, --broker-list), else PESSOA_BOOTSTRAP, else --profile or the selected
// profile, else 127.0.0.1:18880. A profile that knows its cluster's id refuses another cluster behind the
// same address.
//
// The login: --secret-file or --client-settings, else PESSOA_SECRET_FILE, PESSOA_SECRET or PESSOA_CLIENT_SETTINGS, else the profile's.
#pragma once

#include "services/program/command.hpp"

#include "pessoa/client.hpp"

#include <optional>
#include <string>

namespace pessoa::program {

struct connection_options {
  std::optional<std::string> bootstrap;
  std::optional<std::string> profile;
  std::optional<std::string> secret_file = {}, client_settings = {};
};
void add_connection(command app, connection_options& options);
// Flags win over a file's `bootstrap`, and that over the environment.
inline connection_options with_default_bootstrap(connection_options flags,
                                                 const std::optional<std::string>& of_file) {
  if (!flags.bootstrap && !flags.profile) flags.bootstrap = of_file;
  return flags;
}

struct target {
  std::string bootstrap;  // HOST:PORT[,...]
  std::string origin;     // "--bootstrap", "PESSOA_BOOTSTRAP", "profile dev" or "default"
  std::string cluster_id; // empty: any
  std::map<std::string, std::string> settings = {}; // checked; those of the login
};
// Errors: invalid_argument (an address that is none), not_found (no such profile).
result<target> resolve(const connection_options& options, console& term);

// The settings every connection of the command line has.
client::settings settings_for(const target& to);
client::result<client::cluster> connect(const connection_options& options, console& term);

// Cause and remedy on stderr; returns the exit status.
int fail(console& term, const client::error& e);
// As fail(), for an error that only the cluster's state shows: it is no mistake in the command line.
inline int fail_at_runtime(console& term, const client::error& e) {
  const int status = fail(term, e);
  return status == exit_usage ? exit_failed : status;
}
// Before a change: "cluster ID (ADDRESS)" on stderr.
void announce(console& term, const client::cluster& cluster);

} // namespace pessoa::program
