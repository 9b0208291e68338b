// Reads the file of `pessoa apply`, with the passwords and schemas that it names, and makes all checks that need no cluster.
#pragma once

#include "schema/files/toml_file.hpp"
#include "services/program/console.hpp"
#include "tools/cli/apply/wanted_state.hpp"

namespace pessoa::cli::apply {

struct wanted_file {
  wanted_state wanted; // incomplete if there are mistakes
  mistake_list mistakes;
  bool is_empty = false; // it has no key at all
  std::optional<std::string> bootstrap;
  std::string text_with_parts; // all of the file, if it has keys for `pessoa run`
};

// "-" is stdin. Errors: those of read_toml_file().
result<wanted_file> read_wanted_file(const std::string& path, const program::console& term);

// For `pessoa run`: it reads neither passwords nor the files of schemas, which that process may lack.
wanted_file outline_wanted_file(const toml::table& table);

// "shop.toml line 7: ...", in order of line, and each only once.
std::vector<std::string> mistakes_as_text(const std::string& file, mistake_list mistakes);

} // namespace pessoa::cli::apply
