#include "registry/json_schema/value_rules.hpp"

#include "registry/json_schema/json_value.hpp"
#include "schema/base/joined.hpp"

#include <re2/re2.h>

namespace pessoa::registry::json_schema {

text_pattern compile_pattern(std::string_view pattern) {
  std::string translated;
  for (size_t at = 0; at < pattern.size();) {
    const auto rest = pattern.substr(at);
    const bool is_code_point = rest.starts_with("\\u") && rest.size() >= 6;
    const size_t size = is_code_point ? 6 : rest.starts_with('\\') ? 2 : 1;
    translated += is_code_point ? joined("\\x{", rest.substr(2, 4), "}") : std::string{rest.substr(0, size)};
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
