#include "tools/status/next_command.hpp"

#include "tools/common/formats/printable_text.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace pessoa::cli {

namespace {

bool is_letter_or_digit(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

bool needs_no_quotes(char c) {
  return is_letter_or_digit(c) || std::string_view{"_-./:,"}.find(c) != std::string_view::npos;
}

std::string with_hex_escapes(std::string_view text) {
  std::string out = "$'";
  for (const char c : text)
    out += needs_no_quotes(c) ? std::string{c} : fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
  return out + "'";
}

// A backslash stands outside the quotes too, because fish would read it as an escape within them.
std::string with_single_quotes(std::string_view text) {
  std::string out = "'";
  for (const char c : text)
    out += c == '\'' || c == '\\' ? fmt::format("'\\{}'", c) : std::string{c};
  return out + "'";
}

} // namespace

std::string shell_word(std::string_view text) {
  if (!text.empty() && std::all_of(text.begin(), text.end(), needs_no_quotes)) return std::string{text};
  const bool is_printable =
      text.find_first_of("\t\n") == std::string_view::npos && printable_text(text) == text;
  return is_printable ? with_single_quotes(text) : with_hex_escapes(text);
}

std::string pessoa_command(const std::vector<std::string>& words, const std::vector<std::string>& flags) {
  std::string out = "pessoa";
  for (const auto* list : {&words, &flags})
    for (const auto& word : *list)
      out += " " + shell_word(word);
  return out;
}

std::string pessoa_command(const std::vector<std::string>& words, const std::string& name,
                           const std::vector<std::string>& flags) {
  if (name.starts_with('-') || name.starts_with('+'))
    return pessoa_command(words, flags) + " -- " + shell_word(name);
  auto named = words;
  named.push_back(name);
  return pessoa_command(named, flags);
}

} // namespace pessoa::cli
