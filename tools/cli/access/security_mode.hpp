// pessoa security status | enforce | relax
#pragma once

#include "services/common/program/command.hpp"

namespace pessoa::cli {

void add_security_mode(command security, invocation& inv);

} // namespace pessoa::cli
