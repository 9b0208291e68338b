// pessoa run FILE
#pragma once

#include "services/connect/command/config_file.hpp"

namespace pessoa::run {

struct connector_types {
  const connect::registry& known;
  const connect::extension_reader& read_extensions;
};

// Returns the exit status.
int run_command(int argc, const char* const* argv, const connector_types& types);

} // namespace pessoa::run
