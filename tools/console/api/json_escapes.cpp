#include "tools/console/api/json_escapes.hpp"

#include <charconv>
#include <cstdint>
#include <optional>

namespace pessoa::cli::web {

namespace {

constexpr size_t unit_escape_bytes = 6;

// The UTF-16 unit of a \uXXXX at the front.
std::optional<uint32_t> unit_at(std::string_view text) {
  if (text.size() < unit_escape_bytes || !text.starts_with("\\u")) return std::nullopt;
  uint32_t unit = 0;
  const auto* end = text.data() + unit_escape_bytes;
  return std::from_chars(text.data() + 2, end, unit, 16).ptr == end ? std::optional{unit} : std::nullopt;
}

void append_character(std::string& out, uint32_t code) {
  static constexpr uint32_t lead_marks[]{0x00, 0xc0, 0xe0, 0xf0};
  int following = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  out += static_cast<char>(lead_marks[following] | code >> (6 * following));
  while (following-- > 0)
    out += static_cast<char>(0x80 | (code >> (6 * following) & 0x3f));
}

// Requires: `text` begins with a backslash. Returns the number of bytes that it has used.
size_t append_escaped(std::string& out, std::string_view text) {
  constexpr std::string_view letters = "\"\\/bfnrt", characters = "\"\\/\b\f\n\r\t";
  if (text.size() > 1)
    if (const auto at = letters.find(text[1]); at != std::string_view::npos) {
      out += characters[at];
      return 2;
    }
  const auto unit = unit_at(text);
  if (unit && (*unit & 0xf800) != 0xd800) {
    append_character(out, *unit);
    return unit_escape_bytes;
  }
  if (unit && *unit < 0xdc00)
    if (const auto low = unit_at(text.substr(unit_escape_bytes)); low && (*low & 0xfc00) == 0xdc00) {
      append_character(out, 0x10000 + ((*unit & 0x3ff) << 10 | (*low & 0x3ff)));
      return 2 * unit_escape_bytes;
    }
  out += '\\';
  return 1;
}

} // namespace

std::string resolve_json_escapes(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  for (auto at = text.find('\\'); at != std::string_view::npos; at = text.find('\\')) {
    out += text.substr(0, at);
    text.remove_prefix(at + append_escaped(out, text.substr(at)));
  }
  out += text;
  return out;
}

} // namespace pessoa::cli::web
