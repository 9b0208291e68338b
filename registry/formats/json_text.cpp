#include "registry/formats/json_text.hpp"

#include <array>
#include <charconv>
#include <cmath>

namespace pessoa::registry {

namespace {

template <class Real>
void append_real(std::string& json, Real number) {
  if (!std::isfinite(number)) {
    json += std::isnan(number) ? R"("NaN")" : number > 0 ? R"("Infinity")" : R"("-Infinity")";
    return;
  }
  std::array<char, 32> digits{};
  const auto* end = std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr;
  const std::string_view text{digits.data(), static_cast<size_t>(end - digits.data())};
  json += text;
  if (text.find_first_of(".e") == std::string_view::npos) json += ".0";
}

void append_escape(std::string& json, unsigned char byte) {
  constexpr std::string_view plain = "\"\\\n\r\t", escaped = "\"\\nrt", hex = "0123456789abcdef";
  json += '\\';
  if (const auto at = plain.find(static_cast<char>(byte)); at != std::string_view::npos)
    json += escaped[at];
  else
    json.append("u00").append({hex[byte >> 4U], hex[byte & 15U]});
}

} // namespace

bool is_nested_deeper(std::string_view json, int depth_max) {
  int depth = 0;
  bool in_string = false;
  for (size_t at = 0; at < json.size(); ++at) {
    const char c = json[at];
    if (c == '"')
      in_string = !in_string;
    else if (in_string)
      at += c == '\\' ? 1 : 0;
    else if ((c == '[' || c == '{') && ++depth > depth_max)
      return true;
    else if ((c == ']' || c == '}') && depth > 0)
      --depth;
  }
  return false;
}

void append_json_string(std::string& json, std::string_view text) {
  json += '"';
  size_t copied = 0;
  for (size_t at = 0; at < text.size(); ++at) {
    const auto byte = static_cast<unsigned char>(text[at]);
    if (byte >= ' ' && byte != '"' && byte != '\\' && byte != 0x7f) continue;
    json += text.substr(copied, at - copied);
    append_escape(json, byte);
    copied = at + 1;
  }
  json += text.substr(copied);
  json += '"';
}

void append_json_number(std::string& json, double number) { append_real(json, number); }
void append_json_number(std::string& json, float number) { append_real(json, number); }

} // namespace pessoa::registry
