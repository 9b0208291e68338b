// pessoa sql [STATEMENT]
#pragma once

#include "tools/common/program/command.hpp"

namespace pessoa::cli {

// `root` is the program.
void add_sql(command root, invocation& inv);

} // namespace pessoa::cli
