#include "tools/common/worker/expression_tokens.hpp"

#include "schema/base/text.hpp"

#include <algorithm>

namespace pessoa::cli {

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

} // namespace pessoa::cli
