// Tells the characters that a terminal shows from those that it obeys.
#pragma once

#include "schema/base/text.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>
#include <utility>

namespace pessoa {

// The bytes of the first character; 0 if it must be escaped. Tabs and line feeds are printable. Requires: `rest` is not empty.
inline size_t printable_length(std::string_view rest) {
  // Inclusive, in UTF-8, whose byte order is that of the code points: C1 controls, marks of direction, and separators of lines.
  static constexpr std::array<std::pair<std::string_view, std::string_view>, 5> unprintable_ranges{{
      // NOLINTBEGIN(misc-misleading-bidirectional)
      {"\xc2\x80", "\xc2\x9f"},
      {"\xd8\x9c", "\xd8\x9c"},
      {"\xe2\x80\x8e", "\xe2\x80\x8f"},
      {"\xe2\x80\xa8", "\xe2\x80\xae"},
      {"\xe2\x81\xa6", "\xe2\x81\xa9"},
      // NOLINTEND(misc-misleading-bidirectional)
  }};
  const auto first = static_cast<unsigned char>(rest.front());
  if (first < 0x80) return (first >= 0x20 && first != 0x7f) || first == '\n' || first == '\t' ? 1 : 0;
  const auto character = rest.substr(0, 2U + (first >= 0xe0 ? 1U : 0U) + (first >= 0xf0 ? 1U : 0U));
  const bool is_unprintable =
      std::any_of(unprintable_ranges.begin(), unprintable_ranges.end(), [character](const auto& range) {
        return character >= range.first && character <= range.second;
      });
  return is_utf8(character) && !is_unprintable ? character.size() : 0;
}

inline bool is_printable_line(std::string_view text) {
  while (!text.empty()) {
    const auto length = printable_length(text);
    if (length == 0 || text.front() == '\t' || text.front() == '\n') return false;
    text.remove_prefix(length);
  }
  return true;
}

} // namespace pessoa
