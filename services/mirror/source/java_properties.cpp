#include "services/mirror/source/java_properties.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/base/utf8.hpp"

#include <algorithm>
#include <charconv>
#include <optional>

namespace pessoa::mirror {

namespace {

constexpr std::string_view property_blanks = " \t\f";

void skip_any_of(std::string_view& text, std::string_view skipped) {
  text.remove_prefix(std::min(text.find_first_not_of(skipped), text.size()));
}

std::string_view take_until_any_of(std::string_view& text, std::string_view ends) {
  const auto out = text.substr(0, text.find_first_of(ends));
  text.remove_prefix(out.size());
  return out;
}

bool take_prefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

char escaped_character(char letter, std::string_view letters, std::string_view meanings) {
  const auto at = letters.find(letter);
  return at == letters.npos ? letter : meanings[at];
}

// Up to the first of `ends` that is not escaped.
std::optional<std::string> take_unescaped(std::string_view& text, std::string_view ends) {
  std::string out;
  while (!text.empty() && ends.find(text.front()) == ends.npos) {
    if (text.starts_with("\\u")) {
      const auto code = take_unicode_escape(text);
      if (!code) return std::nullopt;
      append_utf8(out, *code);
      continue;
    }
    const bool is_escaped = text.size() > 1 && take_prefix(text, "\\");
    out += is_escaped ? escaped_character(text.front(), "tnrf", "\t\n\r\f") : text.front();
    text.remove_prefix(1);
  }
  return out;
}

std::string_view take_property_line(std::string_view& text) {
  auto line = take_until_any_of(text, "\r\n");
  take_prefix(text, "\r");
  take_prefix(text, "\n");
  skip_any_of(line, property_blanks);
  return line;
}

void skip_property_separator(std::string_view& line) {
  skip_any_of(line, property_blanks);
  if (take_prefix(line, "=") || take_prefix(line, ":")) skip_any_of(line, property_blanks);
}

bool has_further_line(std::string_view line) {
  return (line.size() - (line.find_last_not_of('\\') + 1)) % 2 == 1;
}

void skip_jaas_space(std::string_view& text) {
  for (;;) {
    skip_any_of(text, " \t\r\n\f");
    if (take_prefix(text, "/*"))
      text.remove_prefix(text.find("*/") == text.npos ? text.size() : text.find("*/") + 2);
    else if (take_prefix(text, "//"))
      take_until_any_of(text, "\r\n");
    else
      return;
  }
}

// A word, or a text in quotation marks of either kind.
std::optional<std::string> take_jaas_token(std::string_view& text) {
  skip_jaas_space(text);
  if (!text.starts_with('"') && !text.starts_with('\'')) {
    const auto word = take_until_any_of(text, " \t\r\n\f=;\"'");
    return word.empty() ? std::nullopt : std::optional{std::string{word}};
  }
  const auto mark = text.substr(0, 1);
  text.remove_prefix(1);
  std::string out;
  while (!take_prefix(text, mark)) {
    const bool is_escaped = take_prefix(text, "\\");
    if (text.empty()) return std::nullopt;
    uint32_t code = 0;
    const auto octal = text.substr(0, !is_escaped ? 0 : text.front() <= '3' ? 3 : 2);
    const auto digits =
        std::from_chars(octal.data(), octal.data() + octal.size(), code, 8).ptr - octal.data();
    if (digits > 0)
      append_utf8(out, code);
    else
      out += is_escaped ? escaped_character(text.front(), "abfnrtv", "\a\b\f\n\r\t\v") : text.front();
    text.remove_prefix(std::max<size_t>(static_cast<size_t>(digits), 1));
  }
  return out;
}

bool take_jaas_sign(std::string_view& text, std::string_view sign) {
  skip_jaas_space(text);
  return take_prefix(text, sign);
}

} // namespace

result<java_properties> parse_java_properties(std::string_view text,
                                              bool (*is_literal)(std::string_view name)) {
  if (text.find('\0') != text.npos)
    return error{ec::invalid_config, "it is not a text in UTF-8 or ISO 8859-1"};
  std::string converted;
  if (!is_utf8(text)) {
    for (const char c : text)
      append_utf8(converted, static_cast<uint8_t>(c));
    text = converted;
  }
  java_properties out;
  for (size_t number = 1; !text.empty(); ++number) {
    std::string line{take_property_line(text)};
    if (line.empty() || line.front() == '#' || line.front() == '!') continue;
    std::string_view rest = line;
    if (const auto name = take_until_any_of(rest, "=: \t\f"); is_literal(name)) {
      skip_property_separator(rest);
      out[std::string{name}] = rest.substr(0, rest.find_last_not_of(property_blanks) + 1);
      continue;
    }
    const auto first_number = number;
    for (std::string_view last = line; has_further_line(last); ++number) {
      line.pop_back();
      last = take_property_line(text);
      line += last;
    }
    rest = line;
    const auto name = take_unescaped(rest, "=: \t\f");
    skip_property_separator(rest);
    const auto value = take_unescaped(rest, "");
    if (!name || !value)
      return error{ec::invalid_config,
                   joined("line ", first_number,
                          R"( has a \u that is no character's code; a backslash is written \\)")};
    out[*name] = *value;
  }
  return out;
}

result<jaas_entry> parse_jaas_entry(std::string_view text) {
  const error wrong{
      ec::invalid_config,
      R"(sasl.jaas.config is not one entry of the form MODULE required username="NAME" password="PASSWORD";)"};
  const auto module = take_jaas_token(text);
  const auto flag = lower_case(take_jaas_token(text).value_or(""));
  if (!module || (flag != "required" && flag != "requisite" && flag != "sufficient" && flag != "optional"))
    return wrong;
  jaas_entry out{*module, {}};
  while (!take_jaas_sign(text, ";")) {
    const auto name = take_jaas_token(text);
    const auto value = take_jaas_sign(text, "=") ? take_jaas_token(text) : std::nullopt;
    if (!name || !value) return wrong;
    out.options[*name] = *value;
  }
  skip_jaas_space(text);
  if (!text.empty()) return wrong;
  return out;
}

} // namespace pessoa::mirror
