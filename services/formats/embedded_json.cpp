#include "services/formats/embedded_json.hpp"

#include "schema/base/json_io.hpp"

#include <nlohmann/json.hpp>

namespace pessoa::formats {

namespace {

bool looks_like_binary(std::string_view value) {
  // The name may be written with escapes.
  if (value.find("base64") == std::string_view::npos && value.find("\\u00") == std::string_view::npos)
    return false;
  auto parsed = json_io::try_parse<nlohmann::json>(value);
  return parsed.is_object() && parsed.size() == 1 && parsed.contains("base64");
}

} // namespace

bool append_embedded_json(std::string& out, std::string_view value) {
  constexpr std::string_view first_characters = "{[-0123456789tf";
  auto begin = value.find_first_not_of(" \t\r\n");
  if (begin == std::string_view::npos || first_characters.find(value[begin]) == std::string_view::npos)
    return false;
  // The parser takes a zero byte for the end of its input.
  if (value.find('\0') != std::string_view::npos || !json_io::is_valid(value) || looks_like_binary(value))
    return false;
  for (char c : value)
    out.push_back(c == '\n' || c == '\r' ? ' ' : c);
  return true;
}

} // namespace pessoa::formats
