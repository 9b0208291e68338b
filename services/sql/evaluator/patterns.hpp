// LIKE, and regular expressions. The only user of RE2 in this folder.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace re2 {
class RE2;
}

namespace pessoa::sql {

// % is any text, _ any character, and a backslash makes the next character plain. Throws data_error if the pattern ends
// with a backslash.
bool is_like(std::string_view text, std::string_view pattern);

class regular_expression {
public:
  // Throws refusal at `position`.
  regular_expression(const std::string& pattern, bool ignores_case, size_t position);

  [[nodiscard]] bool occurs_in(const std::string& text) const;
  // The first group of the first match, or all of the match if the pattern has no group.
  [[nodiscard]] std::optional<std::string> extract(const std::string& text) const;

private:
  std::shared_ptr<const re2::RE2> compiled_;
};

} // namespace pessoa::sql
