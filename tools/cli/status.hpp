// pessoa status
#pragma once

#include "services/common/program/command.hpp"

namespace pessoa::cli {

void add_status(command root, invocation& inv);

} // namespace pessoa::cli
