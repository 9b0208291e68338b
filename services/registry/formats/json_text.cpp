#include "services/registry/formats/json_text.hpp"

#include "schema/base/joined.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

namespace pessoa::registry {

namespace {

template <class Real>
void append_real(std::string& json, Real number) {
  if (!std::isfinite(number)) {
    json += std::isnan(number) ? R"("NaN")" : number > 0 ? R"("Infinity")" : R"("-Infinity")";
    return;
  }
  std::array<char, 32> digits{};
  const auto* end = std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr;
  const std::string_view text{digits.data(), static_cast<size_t>(end - digits.data())};
  json += text;
  if (text.find_first_of(".e") == std::string_view::npos) json += ".0";
}

} // namespace

bool is_nested_deeper(std::string_view json, int depth_max) {
  int depth = 0;
  bool in_string = false;
  for (size_t at = 0; at < json.size(); ++at) {
    const char c = json[at];
    if (c == '"')
      in_string = !in_string;
    else if (in_string)
      at += c == '\\' ? 1 : 0;
    else if ((c == '[' || c == '{') && ++depth > depth_max)
      return true;
    else if ((c == ']' || c == '}') && depth > 0)
      --depth;
  }
  return false;
}

std::string explain_json_fault(std::string_view json, size_t offset, std::string_view reason) {
  auto before = json.substr(0, offset);
  const auto rest = json.substr(before.size());
  const auto previous = before.find_last_not_of(" \t\r\n");
  if (rest.starts_with("//") || rest.starts_with("/*") || rest.starts_with('#')) {
    reason = "JSON has no comments: remove this one";
  } else if (rest.starts_with('\'') || rest.starts_with("\u201c")) {
    reason = "strings need straight double quotes";
  } else if ((rest.starts_with('}') || rest.starts_with(']')) && previous != before.npos
             && before[previous] == ',') {
    reason = "nothing follows this comma: remove it";
    before = before.substr(0, previous);
  }
  const char line_end = json.find('\n') == json.npos ? '\r' : '\n';
  return joined("line ", std::ranges::count(before, line_end) + 1, ", column ",
                before.size() - before.rfind(line_end), ": ", reason);
}

void append_json_number(std::string& json, double number) { append_real(json, number); }
void append_json_number(std::string& json, float number) { append_real(json, number); }

} // namespace pessoa::registry
