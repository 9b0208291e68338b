// Commands that a user may paste into a shell, whatever their names contain.
#pragma once

#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <type_traits>

namespace pessoa {

// One word for sh, bash, zsh and fish. Unprintable bytes are written as $'\xNN', which only bash and zsh read as such, and
// which no shell executes. Requires: it has no zero byte.
inline std::string shell_word(std::string_view text) {
  const auto needs_no_quotes = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9')
           || std::string_view{"_-./:,"}.find(c) != std::string_view::npos;
  };
  if (!text.empty() && std::all_of(text.begin(), text.end(), needs_no_quotes)) return std::string{text};
  if (!is_printable_line(text)) return "$'" + escape_with(text, "'\\") + '\'';
  std::string out = "'";
  for (const char c : text)
    if (c == '\'' || c == '\\') // fish would read a backslash within the quotes as an escape
      out += {'\'', '\\', c, '\''};
    else
      out += c;
  return out + '\'';
}

// "pessoa VERB NAME FLAGS". A name that could be taken for a flag stands last, behind "--". Among the flags, C strings are ours
// and stay as they are; each other value becomes one word.
template <class... Flags>
std::string command_for(std::string_view verb, std::string_view name, const Flags&... flags) {
  std::string rest;
  for (const auto& words : std::initializer_list<std::string>{
           (std::is_convertible_v<Flags, const char*> ? joined(flags) : shell_word(joined(flags)))...})
    if (!words.empty()) rest += ' ' + words;
  if (name.starts_with('-') || name.starts_with('+'))
    return joined("pessoa ", verb, rest, " -- ", shell_word(name));
  return joined("pessoa ", verb, ' ', shell_word(name), rest);
}

// A command within a sentence: in quotes, unless it has some. Pasted with the outer pair, its names would be without any.
inline std::string cited(const std::string& command) {
  return command.find('\'') == std::string::npos ? '\'' + command + '\'' : command;
}

} // namespace pessoa
