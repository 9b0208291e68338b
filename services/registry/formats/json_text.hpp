// JSON as text, for the parsers and decoders of all formats.
#pragma once

#include <string>
#include <string_view>

namespace pessoa::registry {

// Whether arrays and objects are nested deeper than `depth_max`. It takes any text, and does not recurse.
bool is_nested_deeper(std::string_view json, int depth_max);

// "line 3, column 7: REASON", for a parser that has stopped at this offset. A usual slip of people replaces `reason`.
std::string explain_json_fault(std::string_view json, size_t offset, std::string_view reason);

// The shortest number that reads back as the same value, with ".0" if it is whole. JSON has no numbers for "NaN",
// "Infinity" and "-Infinity", so these are strings.
void append_json_number(std::string& json, double number);
void append_json_number(std::string& json, float number);

} // namespace pessoa::registry
