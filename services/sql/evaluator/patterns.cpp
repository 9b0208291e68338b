#include "services/sql/evaluator/patterns.hpp"

#include "schema/base/utf8.hpp"
#include "services/sql/evaluator/text_functions.hpp"
#include "services/sql/parser/syntax.hpp"
#include "services/sql/values/data_error.hpp"

#include <fmt/format.h>
#include <re2/re2.h>

#include <cstring>

#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>

namespace pessoa::sql {

namespace {

constexpr size_t expression_bytes_max = 1 << 20;
// Each repetition of a class of letters takes about 25 KiB. Few expressions of a process may be that large, since the
// console compiles those of its users.
constexpr int64_t large_expression_bytes_max = 16 << 20;
constexpr int large_expressions_max = 16;

std::shared_ptr<const RE2> compile_large(const std::string& pattern, RE2::Options options, size_t position) {
  static std::atomic<int> count = 0;
  options.set_max_mem(large_expression_bytes_max);
  const std::shared_ptr<std::atomic<int>> slot{&count, [](std::atomic<int>* of) { --*of; }};
  if (++count > large_expressions_max)
    throw refusal{position, "too many regular expressions repeat a class of letters that often",
                  "repeat a class with + instead of a count"};
  return {new RE2{pattern, options}, [slot](const RE2* compiled) { delete compiled; }};
}

// As they are written between brackets. A ^ in front of the name gives the other characters.
const std::string& ranges_of_class(const std::string& name) {
  static std::mutex mutex;
  static std::map<std::string, std::string> known;
  const std::lock_guard lock{mutex};
  auto& out = known[name];
  if (!out.empty()) return out;
  const bool is_wanted = !name.starts_with('^'), is_word = name.ends_with("word");
  auto members = characters_of_class(is_word ? "alnum" : name.substr(is_wanted ? 0 : 1));
  if (is_word) members['_'] = true;
  for (auto at = members.begin(); (at = std::find(at, members.end(), is_wanted)) != members.end();) {
    const auto first = at - members.begin();
    at = std::find(at, members.end(), !is_wanted);
    out += fmt::format(R"(\x{{{:x}}}-\x{{{:x}}})", first, at - members.begin() - 1);
  }
  return out;
}

// The bytes at the front of `rest` that belong together.
size_t pattern_token_size(std::string_view rest, bool in_brackets) {
  const auto up_to = [rest](std::string_view end) { return std::min(rest.find(end, 2), rest.size()) + 2; };
  if (rest.starts_with("\\Q")) return up_to("\\E");
  if (rest.starts_with('\\')) return 2;
  if (!rest.starts_with('[')) return 1;
  if (in_brackets) return rest.starts_with("[:") && rest.find(":]", 2) != rest.npos ? up_to(":]") : 1;
  const size_t opening = rest.starts_with("[^") ? 2 : 1;
  return opening + (rest.substr(opening).starts_with(']') ? 1 : 0);
}

// Empty unless the token is a class that has more than ASCII in PostgreSQL.
std::string wide_class_in(std::string_view token, bool in_brackets) {
  if (token == "\\w" || token == "\\W") return token == "\\w" ? "word" : "^word";
  if (token == "\\s" || token == "\\S") return token == "\\s" ? "space" : "^space";
  if (!in_brackets || !token.starts_with("[:")) return {};
  for (const auto* narrow : {"ascii:]", "blank:]", "cntrl:]", "digit:]"})
    if (token.ends_with(narrow)) return {};
  return std::string{token.substr(2, token.size() - 4)};
}

// RE2's classes have only ASCII. Requires: RE2 accepts the pattern.
std::string with_wide_classes(std::string_view pattern, size_t position) {
  std::string out;
  for (bool in_brackets = false; !pattern.empty() && out.size() <= expression_bytes_max;) {
    const auto token = pattern.substr(0, pattern_token_size(pattern, in_brackets));
    pattern.remove_prefix(token.size());
    if (token == "\\b" || token == "\\B")
      throw refusal{position,
                    R"(\b and \B are not supported, since they would know only the letters of ASCII)",
                    R"(write (^|\W) before a word, and (\W|$) behind it)"};
    if (const auto name = wide_class_in(token, in_brackets); name.empty())
      out += token;
    else
      out += in_brackets ? ranges_of_class(name) : '[' + ranges_of_class(name) + ']';
    in_brackets = in_brackets ? token != "]" : token.starts_with('[');
  }
  return out;
}

} // namespace

// Only the latest % ever needs to take more.
bool is_like(std::string_view text, std::string_view pattern) {
  constexpr size_t like_steps_max = 100'000'000;
  if ((pattern.size() - (pattern.find_last_not_of('\\') + 1)) % 2 == 1)
    throw data_error{"a pattern of LIKE ends with a backslash"};
  std::optional<std::pair<std::string_view, std::string_view>> retry; // text and pattern behind that %
  // No deadline is looked at meanwhile.
  const size_t steps_max = like_steps_max + 4 * text.size();
  for (size_t steps = 0; !text.empty(); ++steps) {
    if (steps > steps_max)
      throw data_error{"LIKE needs more than 100 million steps for this text; shorten the pattern, or use ~"};
    const size_t escape = pattern.starts_with('\\') ? 1 : 0;
    if (pattern.starts_with('%')) {
      pattern.remove_prefix(1);
      retry = {text, pattern};
    } else if (pattern.starts_with('_')) {
      pattern.remove_prefix(1);
      text = skip_characters(text, 1);
    } else if (!pattern.empty() && pattern[escape] == text.front()) {
      pattern.remove_prefix(escape + 1);
      text.remove_prefix(1);
    } else if (retry) {
      pattern = retry->second;
      text = skip_characters(retry->first, 1);
      const auto literal = pattern.substr(0, pattern.find_first_of("%_\\"));
      const auto* found =
          static_cast<const char*>(::memmem(text.data(), text.size(), literal.data(), literal.size()));
      if (found == nullptr) return false;
      text = retry->first = {found, text.end()};
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('%') == std::string_view::npos;
}

regular_expression::regular_expression(const std::string& pattern, bool ignores_case, size_t position) {
  RE2::Options options;
  options.set_log_errors(false);
  options.set_dot_nl(true);
  options.set_case_sensitive(!ignores_case);
  options.set_max_mem(expression_bytes_max);
  compiled_ = std::make_shared<const RE2>(pattern, options);
  if (!compiled_->ok())
    throw refusal{position, "the regular expression is not valid: " + compiled_->error(),
                  "use RE2's syntax, which has no back references or lookaround"};
  std::string wide;
  try {
    wide = with_wide_classes(pattern, position);
  } catch (const data_error& e) {
    throw refusal{position, e.what(), "list the characters of a class, as in [A-Za-z0-9_]"};
  }
  if (wide == pattern) return;
  compiled_ = std::make_shared<const RE2>(wide, options);
  if (compiled_->error_code() == RE2::ErrorPatternTooLarge)
    compiled_ = compile_large(wide, options, position);
  if (wide.size() > expression_bytes_max || !compiled_->ok())
    throw refusal{position, "the regular expression is too large with the letters of all scripts",
                  "repeat a class with + instead of a count, or list its characters, as in [A-Za-z0-9_]"};
}

bool regular_expression::occurs_in(const std::string& text) const {
  return RE2::PartialMatch(text, *compiled_);
}

std::optional<std::string> regular_expression::extract(const std::string& text) const {
  re2::StringPiece parts[2];
  const int wanted = compiled_->NumberOfCapturingGroups() > 0 ? 1 : 0;
  if (!compiled_->Match(text, 0, text.size(), RE2::UNANCHORED, parts, wanted + 1)
      || parts[wanted].data() == nullptr)
    return std::nullopt;
  return std::string{parts[wanted].data(), parts[wanted].size()};
}

} // namespace pessoa::sql
