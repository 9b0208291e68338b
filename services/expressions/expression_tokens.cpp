#include "services/expressions/expression_tokens.hpp"

#include "schema/base/text.hpp"

#include <algorithm>
#include <span>

namespace pessoa::expressions {

namespace {

using token_form = expression_token::form;

bool is_decimal_digit(char c) { return c >= '0' && c <= '9'; }

bool is_word_character(char c) {
  return is_decimal_digit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || c == '$'
         || static_cast<unsigned char>(c) >= 0x80;
}

// The position behind `mark`, or the end.
size_t position_behind(std::string_view text, size_t from, std::string_view mark) {
  const auto found = text.find(mark, from);
  return found == text.npos ? text.size() : found + mark.size();
}

size_t skip_spaces_and_comments(std::string_view text, size_t at) {
  while (at < text.size())
    if (text.substr(at).starts_with("--"))
      at = position_behind(text, at + 2, "\n");
    else if (text.substr(at).starts_with("/*"))
      at = position_behind(text, at + 2, "*/");
    else if (std::string_view{" \t\n\f\r"}.find(text[at]) != text.npos)
      ++at;
    else
      break;
  return at;
}

// A doubled quote stands for itself.
expression_token read_quoted(std::string_view text, size_t begin, token_form is) {
  expression_token out{is, {}, begin, begin + (is == token_form::blob ? 2 : 1)};
  const char quote = text[begin] == '[' ? ']' : text[out.end - 1];
  while (out.end < text.size()) {
    const char c = text[out.end++];
    if (c == quote) {
      if (out.end == text.size() || text[out.end] != quote) break;
      ++out.end;
    }
    out.text += c;
  }
  if (is == token_form::quoted_name) out.text = lower_case(out.text);
  return out;
}

size_t number_size(std::string_view rest) {
  const bool is_hex = rest.starts_with("0x") || rest.starts_with("0X");
  size_t size = 1;
  for (; size < rest.size(); ++size) {
    const bool signs_exponent = !is_hex && (rest[size] == '+' || rest[size] == '-')
                                && (rest[size - 1] == 'e' || rest[size - 1] == 'E');
    if (!is_word_character(rest[size]) && rest[size] != '.' && !signs_exponent) break;
  }
  return size;
}

expression_token read_token(std::string_view text, size_t begin) {
  const auto rest = text.substr(begin);
  auto token = [&](token_form is, size_t size) {
    return expression_token{is, lower_case(rest.substr(0, size)), begin, begin + size};
  };
  if (rest.starts_with('\'')) return read_quoted(text, begin, token_form::string);
  if (rest.starts_with("x'") || rest.starts_with("X'")) return read_quoted(text, begin, token_form::blob);
  if (rest.starts_with('"') || rest.starts_with('`') || rest.starts_with('['))
    return read_quoted(text, begin, token_form::quoted_name);
  if (is_decimal_digit(rest[0]) || (rest[0] == '.' && rest.size() > 1 && is_decimal_digit(rest[1])))
    return token(token_form::number, number_size(rest));
  if (is_word_character(rest[0]))
    return token(token_form::word,
                 static_cast<size_t>(std::ranges::find_if_not(rest, is_word_character) - rest.begin()));
  for (const std::string_view symbol : {"->>", "->", "||", "<<", ">>", "<=", ">=", "<>", "!=", "=="})
    if (rest.starts_with(symbol)) return token(token_form::symbol, symbol.size());
  return token(token_form::symbol, 1);
}

using token_span = std::span<const expression_token>;

bool is_syntax(const expression_token& token, std::string_view text) {
  return (token.is == token_form::word || token.is == token_form::symbol) && token.text == text;
}

// The parts between the occurrences of `word` outside of parentheses, CASE and BETWEEN.
std::vector<token_span> split_at(token_span tokens, std::string_view word) {
  std::vector<token_span> parts;
  size_t begin = 0;
  int depth = 0, open_betweens = 0;
  for (size_t i = 0; i < tokens.size(); ++i) {
    const auto& token = tokens[i];
    if (is_syntax(token, "(") || is_syntax(token, "case")) ++depth;
    if (is_syntax(token, ")") || is_syntax(token, "end")) --depth;
    if (depth != 0) continue;
    if (is_syntax(token, "between")) {
      ++open_betweens;
    } else if (open_betweens > 0) {
      open_betweens -= is_syntax(token, "and") ? 1 : 0;
    } else if (is_syntax(token, word)) {
      parts.push_back(tokens.subspan(begin, i - begin));
      begin = i + 1;
    }
  }
  parts.push_back(tokens.subspan(begin));
  return parts;
}

// One expression in parentheses, unlike (a) + (b) or a subquery.
bool is_group(token_span tokens) {
  if (tokens.size() < 3 || !is_syntax(tokens[0], "(")) return false;
  if (is_syntax(tokens[1], "select") || is_syntax(tokens[1], "with") || is_syntax(tokens[1], "values"))
    return false;
  int depth = 0;
  return std::ranges::all_of(tokens.first(tokens.size() - 1), [&](const auto& token) {
    depth += is_syntax(token, "(") ? 1 : is_syntax(token, ")") ? -1 : 0;
    return depth > 0;
  });
}

// With `assumed` in place of each term that reads the value. It uses tokens, because the parser knows no subqueries.
std::string without_value(std::string_view text, token_span tokens, bool assumed) {
  if (tokens.empty()) return {};
  const auto source = text.substr(tokens.front().begin, tokens.back().end - tokens.front().begin);
  if (!find_column_uses(source).reads_value) return std::string{source};
  for (const std::string word : {"or", "and"}) {
    const auto parts = split_at(tokens, word);
    if (parts.size() == 1) continue;
    std::string out;
    for (const auto& part : parts)
      out += (out.empty() ? "" : " " + word + " ") + without_value(text, part, assumed);
    return out;
  }
  if (is_syntax(tokens[0], "not")) return "not " + without_value(text, tokens.subspan(1), !assumed);
  if (is_group(tokens)) return "(" + without_value(text, tokens.subspan(1, tokens.size() - 2), assumed) + ")";
  return assumed ? "1" : "0";
}

} // namespace

std::vector<expression_token> split_expression(std::string_view text) {
  std::vector<expression_token> tokens;
  for (auto at = skip_spaces_and_comments(text, 0); at < text.size();
       at = skip_spaces_and_comments(text, tokens.back().end))
    tokens.push_back(read_token(text, at));
  return tokens;
}

column_uses find_column_uses(std::string_view text) {
  column_uses uses;
  // The expression without parentheses and literals, in which `value` stands only for the whole value.
  std::string outline = " ";
  for (const auto& token : split_expression(text)) {
    const bool is_name = token.is == token_form::word || token.is == token_form::quoted_name;
    uses.reads_key = uses.reads_key || (is_name && token.text == "key");
    uses.reads_value = uses.reads_value || (is_name && token.text == "value");
    if (!is_name && token.is != token_form::symbol)
      outline += "? ";
    else if (token.text.starts_with("->"))
      outline.back() = '.';
    else if (token.text != "(" && token.text != ")")
      outline += token.text + " ";
  }
  static constexpr std::string_view tests[] = {" value is null ",
                                               " value is not null ",
                                               " value is distinct from null ",
                                               " value is not distinct from null ",
                                               " value isnull ",
                                               " value notnull ",
                                               " value not null ",
                                               " null is value ",
                                               " null is not value ",
                                               " coalesce value , ",
                                               " ifnull value , ",
                                               " typeof value "};
  uses.tests_value =
      std::ranges::any_of(tests, [&](auto test) { return outline.find(test) != outline.npos; });
  return uses;
}

std::string condition_for_tombstones(std::string_view condition) {
  if (!find_column_uses(condition).needs_value()) return std::string{condition};
  return without_value(condition, split_expression(condition), true);
}

std::vector<std::string> find_named_fields(std::string_view text) {
  const auto tokens = split_expression(text);
  auto is_at = [&](size_t at, std::string_view word) {
    return at < tokens.size() && is_syntax(tokens[at], word);
  };
  std::vector<std::string> fields;
  for (size_t i = 0; i < tokens.size(); ++i) {
    if (!is_at(i, "value") && !is_at(i, "key")) continue;
    const bool is_extracted = i >= 2 && is_at(i - 2, "json_extract") && is_at(i - 1, "(");
    auto field = tokens[i].text;
    for (auto at = i + 1; at + 1 < tokens.size() && tokens[at + 1].is == token_form::string; at += 2) {
      const bool is_path = is_extracted && at == i + 1 && is_at(at, ",");
      if (!is_path && !is_at(at, "->") && !is_at(at, "->>")) break;
      const auto& name = tokens[at + 1];
      field.append("->").append(text.substr(name.begin, name.end - name.begin));
      // The result of ->> may be a string that has JSON in it, where -> would find nothing.
      if (!is_at(at, "->")) break;
    }
    if (field != tokens[i].text) fields.push_back(std::move(field));
  }
  return fields;
}

} // namespace pessoa::expressions
