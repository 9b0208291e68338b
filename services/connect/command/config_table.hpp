// The steps of load_config(), for `pessoa run`, which reads more from the same table.
#pragma once

#include "schema/files/toml_file.hpp"
#include "services/connect/command/config_file.hpp"

namespace pessoa::connect {

// Errors of all three, with the line: invalid_config.
result<toml::table> read_config_table(const std::string& path);
// It may have no connector.
result<config_file> read_config(const toml::table& table, const std::string& path, const registry& types,
                                const extension_reader& read_extensions, client_table client);
// Of each [SECTION.NAME].
result<std::vector<settings>> read_section(const toml::table& table, const std::string& path,
                                           const std::string& section);

} // namespace pessoa::connect
