// Characters in UTF-8. In other bytes, each byte that cannot continue a character begins one.
#pragma once

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace pessoa {

inline bool begins_character(char byte) { return (static_cast<unsigned char>(byte) & 0xc0) != 0x80; }

inline size_t count_characters(std::string_view text) {
  return static_cast<size_t>(std::ranges::count_if(text, begins_character));
}

inline std::string_view first_characters(std::string_view text, size_t count) {
  size_t end = 0;
  for (; count > 0 && end < text.size(); --count)
    do
      ++end;
    while (end < text.size() && !begins_character(text[end]));
  return text.substr(0, end);
}

inline std::string_view skip_characters(std::string_view text, size_t count) {
  return text.substr(first_characters(text, count).size());
}

// The front of the text, up to `bytes_max`, and never a part of a character.
inline std::string_view whole_characters(std::string_view text, size_t bytes_max) {
  if (text.size() <= bytes_max) return text;
  auto size = bytes_max;
  while (size > 0 && bytes_max - size < 3 && !begins_character(text[size]))
    --size;
  return text.substr(0, size);
}

// The longest end of `text` within `bytes_max` that begins with a whole character.
inline std::string_view last_characters(std::string_view text, size_t bytes_max) {
  text.remove_prefix(text.size() - std::min(text.size(), bytes_max));
  while (!text.empty() && !begins_character(text.front()))
    text.remove_prefix(1);
  return text;
}

// With "..." in place of the rest, if there is one.
inline std::string abbreviated(std::string_view text, size_t bytes_max) {
  return std::string{whole_characters(text, bytes_max)} + (text.size() > bytes_max ? "..." : "");
}

inline void append_utf8(std::string& out, uint32_t code) {
  const unsigned following = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  out += static_cast<char>(following == 0 ? code : (0xff80U >> following) | (code >> (6 * following)));
  for (auto left = following; left > 0; --left)
    out += static_cast<char>(0x80U | ((code >> (6 * (left - 1))) & 0x3fU));
}

// Takes \uXXXX from the front, or a surrogate pair of them, as JSON and Java write them. Otherwise `text` stays as it is.
inline std::optional<uint32_t> take_unicode_escape(std::string_view& text) {
  constexpr size_t escape_bytes = 6;
  const auto unit_in = [](std::string_view from) -> std::optional<uint32_t> {
    if (from.size() < escape_bytes || !from.starts_with("\\u")) return std::nullopt;
    uint32_t unit = 0;
    const auto* end = from.data() + escape_bytes;
    return std::from_chars(from.data() + 2, end, unit, 16).ptr == end ? std::optional{unit} : std::nullopt;
  };
  const auto high = unit_in(text);
  if (!high) return std::nullopt;
  if (*high < 0xd800 || *high > 0xdfff) {
    text.remove_prefix(escape_bytes);
    return high;
  }
  const auto low = unit_in(text.substr(escape_bytes));
  if (*high > 0xdbff || !low || *low < 0xdc00 || *low > 0xdfff) return std::nullopt;
  text.remove_prefix(2 * escape_bytes);
  return 0x10000 + ((*high - 0xd800) << 10U) + (*low - 0xdc00);
}

} // namespace pessoa
