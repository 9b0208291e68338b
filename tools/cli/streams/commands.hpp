// The subcommands of `pessoa streams`.
#pragma once

#include "pessoa/streams/run.hpp"
#include "services/common/program/connection.hpp"
#include "services/common/program/json.hpp"

namespace pessoa::cli {

void add_streams_run(command root, invocation& inv);
void add_streams_administration(command root, invocation& inv); // describe, reset

} // namespace pessoa::cli
