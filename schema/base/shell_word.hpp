// Quotes the words of commands that a user may paste into a shell.
#pragma once

#include "schema/base/printable.hpp"

#include <algorithm>
#include <string>
#include <string_view>

namespace pessoa {

// One word for sh, bash, zsh and fish. Unprintable bytes are written as $'\xNN', which only bash and zsh read as such, and
// which no shell executes. Requires: it has no zero byte.
inline std::string shell_word(std::string_view text) {
  const auto needs_no_quotes = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9')
           || std::string_view{"_-./:,"}.find(c) != std::string_view::npos;
  };
  if (!text.empty() && std::all_of(text.begin(), text.end(), needs_no_quotes)) return std::string{text};
  constexpr std::string_view hex_digits = "0123456789abcdef";
  const bool is_printable = is_printable_line(text);
  std::string out = is_printable ? "'" : "$'";
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (!is_printable && !needs_no_quotes(c))
      out += {'\\', 'x', hex_digits[byte >> 4U], hex_digits[byte & 0xfU]};
    else if (c == '\'' || c == '\\') // fish would read a backslash within the quotes as an escape
      out += {'\'', '\\', c, '\''};
    else
      out += c;
  }
  return out + '\'';
}

} // namespace pessoa
