// pessoa lake run|verify|reset|acknowledge: a sink of the type iceberg, with flags in place of a file.
#pragma once

#include "services/connect/command/config_file.hpp"

namespace pessoa::lake {

// Returns the exit status.
int run_lake_command(int argc, const char* const* argv, const connect::registry& types,
                     const connect::extension_reader& read_extensions);

} // namespace pessoa::lake
