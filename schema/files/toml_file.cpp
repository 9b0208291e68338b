#define TOML_ENABLE_PARSER 1
#include "schema/files/toml_file.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/special_spaces.hpp"
#include "schema/base/utf8.hpp"
#include "schema/files/small_file.hpp"
#include "schema/files/text_decoding.hpp"

#include <algorithm>

namespace pessoa {

namespace {

// toml++ looks back over at most 127 characters of a date, and asserts that where it cannot throw. Only underscores make one so long.
constexpr size_t underscores_max = 100;

error toml_mistake(const std::string& name, size_t line, const std::string& why) {
  return {ec::invalid_argument, joined(name, " line ", line, ": ", why)};
}

std::string too_deep() {
  return joined("tables and lists are nested more than ", toml_depth_max,
                " deep; a name with dots needs quotes");
}

// The position of the last character of the string that begins at `at`.
size_t end_of_string(std::string_view text, size_t at) {
  const char quote = text[at];
  const auto three = text.substr(at, 3);
  const auto delimiter = std::ranges::count(three, quote) == 3 ? three : three.substr(0, 1);
  for (at += delimiter.size(); at < text.size(); ++at) {
    if (text[at] == '\\' && quote == '"')
      ++at;
    else if (delimiter.size() == 1 && (text[at] == quote || text[at] == '\n'))
      return at;
    else if (text.substr(at).starts_with(delimiter)) // its own last characters may be quotes too
      return std::min(text.find_first_not_of(quote, at), text.size()) - 1;
  }
  return text.size();
}

// Counts the signs outside strings and comments before toml++ sees them: it recurses once for each dot of a name, and for each dot
// it searches a list of all tables.
result<void> check_signs(std::string_view text, const std::string& name) {
  size_t brackets = 0, dots = 0, underscores = 0, tables = 0, values = 0;
  for (size_t at = 0; at < text.size(); ++at) {
    const char sign = text[at];
    const auto is_one_of = [sign](std::string_view signs) { return signs.find(sign) != signs.npos; };
    if (is_one_of("\"'")) at = end_of_string(text, at);
    if (sign == '#') at = std::min(text.find('\n', at), text.size()) - 1;
    if (is_one_of("[{")) ++brackets;
    if (is_one_of("]}") && brackets > 0) --brackets;
    if (is_one_of("[{.")) ++tables;
    if (is_one_of("=,")) ++values;
    dots = is_one_of("=,\n") ? 0 : dots + (sign == '.' ? 1 : 0);
    underscores = is_one_of("=, \n") ? 0 : underscores + (sign == '_' ? 1 : 0);
    const auto refusal = [&](const std::string& why) {
      return toml_mistake(name, 1 + static_cast<size_t>(std::ranges::count(text.substr(0, at), '\n')), why);
    };
    if (std::max(brackets, dots) > toml_depth_max) return refusal(too_deep());
    if (underscores > underscores_max)
      return refusal(joined("a word has more than ", underscores_max, " underscores; put it in quotes"));
    if (std::max(tables, values) > toml_items_max)
      return refusal(joined("the file has more than ", toml_items_max,
                            values > tables ? " values" : " tables and lists", "; split it"));
  }
  return {};
}

// Headers, dotted keys and brackets add up.
result<void> check_nesting(const toml::node& node, size_t depth, size_t name_bytes, const std::string& name) {
  const auto line = node.source().begin.line;
  if (depth > toml_depth_max && !node.is_value()) return toml_mistake(name, line, too_deep());
  if (name_bytes > toml_name_bytes_max)
    return toml_mistake(name, line,
                        joined("a name has more than ", toml_name_bytes_max, " bytes; shorten it"));
  if (const auto* table = node.as_table())
    for (const auto& [key, inner] : *table)
      PESSOA_CHECK(check_nesting(inner, depth + 1, name_bytes + key.length(), name));
  if (const auto* list = node.as_array())
    for (const auto& inner : *list)
      PESSOA_CHECK(check_nesting(inner, depth + 1, name_bytes, name));
  return {};
}

bool has_part(std::string_view text, std::string_view part) { return text.find(part) != text.npos; }

// toml++ quotes what it saw, which may be a password. Only what it expected comes from the grammar.
std::string without_excerpts(std::string_view said) {
  said = said.substr(0, said.find(", saw "));
  if (const auto colon = said.find(": "); colon != said.npos) said.remove_prefix(colon + 2);
  const auto quote = said.find('\'');
  if (quote == said.npos || said.starts_with("expected ")) return std::string{said};
  return quote == 0 ? "the number is out of range" : std::string{said.substr(0, said.rfind(' ', quote))};
}

// toml++ has no codes for its errors, so its words tell them apart.
std::string advise_on_syntax(std::string_view text, const toml::parse_error& fault) {
  for (auto line = fault.source().begin.line; line > 1 && has_part(text, "\n"); --line)
    text.remove_prefix(text.find('\n') + 1);
  text = text.substr(0, text.find('\n'));
  const auto words = text.substr(std::min(text.size(), text.find_first_not_of(" \t")));
  // A later character may stand in a string or a comment, where it is allowed.
  const auto front = first_characters(text, fault.source().begin.column + 1);
  const auto said = fault.description();
  if (words.starts_with("```") || words.starts_with("~~~"))
    return "that line is a code fence of Markdown; delete the fences before and after the settings";
  if (const auto space = name_special_space(front))
    return "that line has " + *space + "; replace it with an ordinary space";
  if (has_part(said, "cannot redefine") || has_part(said, "cannot insert"))
    return R"(a name is defined twice; give each once, and quote names of which one begins with the other, as in "index.due" and "index.due.max.ms")";
  if (has_part(said, "parsing inline table")
      && (has_part(said, "saw '\\n'") || has_part(said, "saw '#'") || has_part(said, "dangling comma")))
    return "in TOML 1.0, an inline table must stay on one line, without a comma before its '}'; join the "
           "lines, or "
           "give the table a [header]";
  return without_excerpts(said)
         + (words.starts_with('[')
                ? R"(; write a header as [NAME.NAME], with straight quotes around a name that has more than A-Z, a-z, 0-9, '_' and '-')"
                : "; write NAME = VALUE; strings need straight quotes, and those with backslashes 'single' "
                  "ones");
}

} // namespace

void throw_toml_error(uint32_t line, uint32_t column) {
  throw toml::parse_error{"a character is out of place", toml::source_position{line, column}};
}

result<toml::table> parse_toml(std::string_view text, const std::string& name) {
  PESSOA_CHECK(check_utf8(text, name));
  PESSOA_CHECK(check_signs(text, name));
  try {
    auto table = toml::parse(text);
    PESSOA_CHECK(check_nesting(table, 0, 0, name));
    return table;
  } catch (const toml::parse_error& fault) {
    return toml_mistake(name, fault.source().begin.line, "not TOML: " + advise_on_syntax(text, fault));
  }
}

result<toml::table> read_toml_file(const std::string& path) {
  PESSOA_TRY(const auto text, read_text_file(path));
  return parse_toml(text, path);
}

} // namespace pessoa
