// Splits a JSON text into its members without converting them, so that numbers, escapes and spaces keep their bytes.
//
// simdjson and nlohmann validate the text, and the latter decodes strings. Their trees would turn 1.10 into 1.1 and round long integers.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace pessoa::types {

[[nodiscard]] bool is_json(std::string_view text);

// The functions below require a validated object, or a part of one that they returned.
struct json_member {
  std::string name;      // decoded
  std::string_view text; // of the value, as written
};
// In the order of the text, duplicates included.
std::vector<json_member> json_members(std::string_view object);
// Empty for an empty object.
std::string json_first_name(std::string_view object);
std::vector<std::string_view> json_elements(std::string_view array);
// The content of a string; any other value as it is written.
std::string json_text(std::string_view value);

} // namespace pessoa::types
