// The statement of `pessoa streams run`, for its reports.
#pragma once

#include "tools/cli/streams/pipeline.hpp"

#include <string>

namespace pessoa::cli {

// A command with the flags that say what it computes. Those of connections and registries are left out, since they may have
// secrets.
std::string pipeline_as_command(const pipeline_options& options, const std::string& to);

} // namespace pessoa::cli
