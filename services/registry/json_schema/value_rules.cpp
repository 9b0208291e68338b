#include "services/registry/json_schema/value_rules.hpp"

#include "schema/base/joined.hpp"
#include "services/registry/json_schema/json_value.hpp"

#include <re2/re2.h>

namespace pessoa::registry::json_schema {

namespace {

// ECMA's \s and \S; RE2's know only ASCII. Each ends with a range, so a hyphen behind it begins none.
constexpr std::string_view spaces =
    R"(\t-\r \xa0\x{1680}\x{202f}\x{205f}\x{3000}\x{feff}\x{2000}-\x{200a}\x{2028}-\x{2029})";
constexpr std::string_view non_spaces =
    R"(\x00-\x08\x0e-\x1f!-\x9f\xa1-\x{167f}\x{1681}-\x{1fff}\x{200b}-\x{2027}\x{202a}-\x{202e})"
    R"(\x{2030}-\x{205e}\x{2060}-\x{2fff}\x{3001}-\x{fefe}\x{ff00}-\x{10ffff})";

} // namespace

text_pattern compile_pattern(std::string_view pattern) {
  std::string translated;
  bool is_in_class = false;
  for (size_t at = 0; at < pattern.size();) {
    const auto rest = pattern.substr(at);
    const bool is_code_point = rest.starts_with("\\u") && rest.size() >= 6;
    const size_t size = is_code_point ? 6 : rest.starts_with('\\') ? 2 : 1;
    if (rest.starts_with('[') || rest.starts_with(']')) is_in_class = rest.starts_with('[');
    if (rest.starts_with("\\s") || rest.starts_with("\\S"))
      translated.append(is_in_class ? "" : "[")
          .append(rest[1] == 's' ? spaces : non_spaces)
          .append(is_in_class ? "" : "]");
    else
      translated +=
          is_code_point ? joined("\\x{", rest.substr(2, 4), "}") : std::string{rest.substr(0, size)};
    at += size;
  }
  RE2::Options options{RE2::Quiet};
  options.set_max_mem(1 << 20);
  const auto compiled = std::make_shared<const RE2>(translated, options);
  if (!compiled->ok()) return {};
  return [compiled](const std::string& text) { return RE2::PartialMatch(text, *compiled); };
}

std::string find_number_fault(const constraints& rules, const exact_number& number) {
  for (const bool is_lower : {true, false}) {
    const auto found = rules.bounds.find(is_lower ? "minimum" : "maximum");
    if (found == rules.bounds.end()) continue;
    const auto& [limit, is_exclusive] = found->second;
    if (number == limit ? is_exclusive : (number < limit) == is_lower)
      return joined(excerpt(number.text()), " breaks the ", is_exclusive ? "exclusive " : "", found->first,
                    " of ", excerpt(limit.text()));
  }
  if (rules.multiple_of && number.sign() != 0 && !number.is_multiple_of(*rules.multiple_of))
    return joined(excerpt(number.text()), " is no multiple of ", excerpt(rules.multiple_of->text()));
  return {};
}

} // namespace pessoa::registry::json_schema
