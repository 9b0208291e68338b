// pessoa security status | enforce | relax
#pragma once

#include "services/program/command.hpp"

namespace pessoa::cli {

void add_security_mode(program::command security, program::invocation& inv);

} // namespace pessoa::cli
