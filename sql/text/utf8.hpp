// Characters in UTF-8. In other bytes, each byte that cannot continue a character begins one.
#pragma once

#include <algorithm>
#include <string_view>

namespace pessoa::sql {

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

} // namespace pessoa::sql
