// The subcommands of `pessoa streams`.
#pragma once

#include "cli/connection.hpp"

namespace pessoa::cli {

void add_streams_run(command root, invocation& inv);
void add_streams_administration(command root, invocation& inv); // describe, reset

} // namespace pessoa::cli
