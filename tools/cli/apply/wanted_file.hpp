// Reads the file of `pessoa apply`, with the passwords and schemas that it names, and makes all checks that need no cluster.
#pragma once

#include "services/program/console.hpp"
#include "tools/cli/apply/wanted_state.hpp"

namespace pessoa::cli::apply {

struct wanted_file {
  wanted_state wanted; // incomplete if there are mistakes
  mistake_list mistakes;
  bool is_empty = false; // it has no key at all
};

// "-" is stdin. Errors: those of read_toml_file().
result<wanted_file> read_wanted_file(const std::string& path, const program::console& term);

} // namespace pessoa::cli::apply
