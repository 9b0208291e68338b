// The subcommands of `pessoa streams`.
#pragma once

#include "cli/connection.hpp"
#include "cli/json.hpp"
#include "pessoa/streams/run.hpp"

namespace pessoa::cli {

void add_streams_run(command root, invocation& inv);
void add_streams_administration(command root, invocation& inv); // describe, reset

json application_as_json(const std::string& id, const streams::application_description& found);

} // namespace pessoa::cli
