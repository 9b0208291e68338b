// Reads a small file that a command is given.
#pragma once

#include "services/program/console.hpp"

namespace pessoa::cli {

// "-" is stdin. Errors: message_too_large ("the limit of WHAT"), and those of read_file().
result<std::string> read_file_or_input(program::console& term, const std::string& file, size_t bytes_max,
                                       std::string_view what);

} // namespace pessoa::cli
