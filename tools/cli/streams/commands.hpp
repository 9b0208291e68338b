// The subcommands of `pessoa streams`.
#pragma once

#include "pessoa/streams/run.hpp"
#include "tools/common/program/connection.hpp"
#include "tools/common/program/json.hpp"

namespace pessoa::cli {

void add_streams_run(command root, invocation& inv);
void add_streams_administration(command root, invocation& inv); // describe, reset

} // namespace pessoa::cli
