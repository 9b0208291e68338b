// pessoa sql [STATEMENT]
#pragma once

#include "services/common/program/command.hpp"

namespace pessoa::cli {

// `root` is the program.
void add_sql(command root, invocation& inv);

} // namespace pessoa::cli
