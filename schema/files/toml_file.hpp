// The one parser of TOML 1.0. No text aborts the program, and the limits below bound its stack, memory and time, and those of
// callers that walk the table or join its names.
#pragma once

#include "schema/base/result.hpp"
#include "schema/files/toml_library.hpp"

#include <string>
#include <string_view>

namespace pessoa {

inline constexpr size_t toml_depth_max = 32;        // tables and lists within each other
inline constexpr size_t toml_name_bytes_max = 2048; // of a key, with the names of the tables around it
inline constexpr size_t toml_items_max = 100'000;   // values; and apart from them, tables and lists

// Error: invalid_argument, as "NAME line N: CAUSE; REMEDY". It quotes nothing of the text, which may hold a secret.
result<toml::table> parse_toml(std::string_view text, const std::string& name);

// Also the errors of read_text_file().
result<toml::table> read_toml_file(const std::string& path);

} // namespace pessoa
