// pessoa status
#pragma once

#include "services/program/command.hpp"

namespace pessoa::cli {

void add_status(program::command root, program::invocation& inv);

} // namespace pessoa::cli
