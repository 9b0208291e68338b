// Has `pessoa run`, which is another program, check the sources, queries, sinks and workers of a file.
#pragma once

#include "services/program/console.hpp"

namespace pessoa::cli::apply {

// Returns the exit status; the mistakes are on stderr by then. `text` is that of the file, which may be a pipe.
int check_parts(const std::string& path, const std::string& text, program::console& term);

} // namespace pessoa::cli::apply
