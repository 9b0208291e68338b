// The TOML file of a worker: its connectors, checked as far as that needs no connection.
#pragma once

#include "pessoa/connect.hpp"
#include "services/connect/runtime/definition.hpp"
#include "services/program/connection.hpp"

namespace pessoa::connect {

struct config_file {
  std::vector<std::shared_ptr<const definition>> connectors; // sources first
  std::optional<std::string> bootstrap;
  size_t memory_bytes = 64 << 20;
  std::map<std::string, std::string> client_settings;
  std::string other_part; // the first that is no connector, such as "query.totals"
  std::string path;       // absolute; empty if it cannot be read again
  std::map<std::string, std::string>
      commands; // without a file: what to advise in place of a command that needs one

  // Connectors write FILE into the commands that they advise. This puts the path there, for those that the file has.
  [[nodiscard]] std::string with_path(std::string text) const;
  [[nodiscard]] error with_path(error why) const;
};

// Reads the settings for schemas. A program that has none leaves their names to its connectors.
using extension_reader = std::function<void(settings& given, definition& into)>;

// The table [client] may name secrets, which a command that does not connect need not have.
enum class client_table : uint8_t { read, skip };

// Errors, with the line: invalid_config; those of reading the file.
result<config_file> load_config(const std::string& path, const registry& types,
                                const extension_reader& read_extensions,
                                client_table client = client_table::read);

// `section` is "source" or "sink". Error: invalid_config.
result<void> add_connector(settings given, const std::string& section, const registry& types,
                           const extension_reader& read_extensions, config_file& into);

// Flags win over the file's `bootstrap`, and that over the environment.
result<client::cluster> connect_as_configured(const config_file& config, program::connection_options flags,
                                              program::console& term);

// The same connector; if it is a sink, its objects get `read` when they are made.
definition with_positions(definition of, const position_reader& read);

// Likewise for a sink that reads descriptions. `cluster` may be null, and must outlive the result.
definition with_descriptions(definition of, const client::cluster* cluster);

// The same connector, ready to run on this cluster, which must outlive the result.
definition with_cluster(const definition& of, const client::cluster& cluster);

// An object for check() or reset().
std::unique_ptr<connector> make_connector(const definition& of);

} // namespace pessoa::connect
