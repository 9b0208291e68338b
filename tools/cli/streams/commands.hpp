// The subcommands of `pessoa streams`.
#pragma once

#include "pessoa/streams/run.hpp"
#include "services/program/connection.hpp"
#include "services/program/json.hpp"

namespace pessoa::cli {

void add_former_flags(program::command root, program::invocation& inv);
void add_streams_administration(program::command root, program::invocation& inv);

} // namespace pessoa::cli
