// Without -f every line is a record, byte for byte. That is hardly meant for a table, a JSON document, or text as Windows saves it.
#pragma once

#include "services/formats/record_input.hpp"

#include <filesystem>

namespace pessoa::cli {

// Judges by the file's name, its first line, and the text that has arrived with that. `keeps_bytes`: no schema encodes the lines.
// Error: invalid_argument, with the flags for each reading.
result<void> check_lines_are_meant(const std::filesystem::path& file, const formats::record_input& input,
                                   std::string_view first_line, bool keeps_bytes);

// For a format that was given: the mark or line ends that its records keep. Requires: input.keeps_unusual_bytes().
std::string describe_kept_bytes(const std::string& name, const formats::record_input& input);

} // namespace pessoa::cli
