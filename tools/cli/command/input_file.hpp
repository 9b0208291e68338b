// Reads a small file that a command is given.
#pragma once

#include "services/program/console.hpp"

namespace pessoa::cli {

// "-" is stdin. Line ends stay as they are. Errors: those of read_small_file() and decode_text().
result<std::string> read_file_or_input(const program::console& term, const std::string& file,
                                       size_t bytes_max);

} // namespace pessoa::cli
