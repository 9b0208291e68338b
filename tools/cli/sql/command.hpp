// pessoa sql [STATEMENT]
#pragma once

#include "services/program/command.hpp"

namespace pessoa::cli {

// `root` is the program.
void add_sql(program::command root, program::invocation& inv);

} // namespace pessoa::cli
