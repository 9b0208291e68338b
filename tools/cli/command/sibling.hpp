// A subcommand that is a program of its own, in the directory of this binary.
#pragma once

#include "services/program/command.hpp"

namespace pessoa::cli {

struct sibling_program {
  std::string subcommand, file;
  std::string about; // shown only if the program is there
  std::string missing, remedy;
};

// The subcommand executes the program with all further arguments.
void add_sibling(program::command root, program::invocation& inv, const sibling_program& program);

} // namespace pessoa::cli
