#include "sql/evaluator/patterns.hpp"

#include "sql/parser/syntax.hpp"
#include "sql/text/utf8.hpp"
#include "sql/values/data_error.hpp"

#include <re2/re2.h>

namespace pessoa::sql {

// Only the latest % ever needs to take more.
bool is_like(std::string_view text, std::string_view pattern) {
  if ((pattern.size() - (pattern.find_last_not_of('\\') + 1)) % 2 == 1)
    throw data_error{"a pattern of LIKE ends with a backslash"};
  std::optional<std::pair<std::string_view, std::string_view>> retry; // text and pattern behind that %
  while (!text.empty()) {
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
      text = retry->first = skip_characters(retry->first, 1);
      pattern = retry->second;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('%') == std::string_view::npos;
}

regular_expression::regular_expression(const std::string& pattern, bool ignores_case, size_t position) {
  constexpr int64_t memory_bytes_max = 1 << 20;
  RE2::Options options;
  options.set_log_errors(false);
  options.set_dot_nl(true);
  options.set_case_sensitive(!ignores_case);
  options.set_max_mem(memory_bytes_max);
  compiled_ = std::make_shared<const RE2>(pattern, options);
  if (!compiled_->ok())
    throw refusal{position, "the regular expression is not valid: " + compiled_->error(),
                  "use RE2's syntax, which has no back references or lookaround"};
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
