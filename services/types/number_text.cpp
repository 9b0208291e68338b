#include "services/types/number_text.hpp"

#include "schema/base/text.hpp"

#include <algorithm>

namespace pessoa::types {

namespace {

constexpr int32_t exponent_max = 1'000'000;

std::string_view take_digits(std::string_view& text) {
  size_t count = 0;
  while (count < text.size() && text[count] >= '0' && text[count] <= '9')
    ++count;
  const auto digits = text.substr(0, count);
  text.remove_prefix(count);
  return digits;
}

// True for a minus.
bool take_sign(std::string_view& text) {
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  return negative;
}

} // namespace

std::optional<number_text> split_number(std::string_view text) {
  number_text out;
  const bool has_plus = text.starts_with('+');
  out.negative = take_sign(text);
  out.whole = take_digits(text);
  const bool has_point = text.starts_with('.');
  if (has_point) {
    text.remove_prefix(1);
    out.fraction = take_digits(text);
  }
  if (out.whole.empty() && out.fraction.empty()) return std::nullopt;
  if (text.empty()) {
    out.is_plain = !has_plus && has_point != out.fraction.empty()
                   && (out.whole.size() == 1 || (!out.whole.empty() && out.whole.front() != '0'));
    return out;
  }
  if (text.front() != 'e' && text.front() != 'E') return std::nullopt;
  text.remove_prefix(1);
  const bool shifts_right = take_sign(text);
  const auto digits = take_digits(text);
  if (digits.empty() || !text.empty()) return std::nullopt;
  for (const char digit : digits)
    out.exponent = std::min(out.exponent * 10 + (digit - '0'), exponent_max);
  if (shifts_right) out.exponent = -out.exponent;
  return out;
}

std::optional<bool> parse_boolean(std::string_view text) {
  if (text.empty() || text.size() > 5) return std::nullopt;
  const auto word = lower_case(text);
  auto begins = [&word](std::string_view whole) { return whole.starts_with(word); };
  if (begins("true") || begins("yes") || word == "on" || word == "1") return true;
  if (begins("false") || begins("no") || word == "of" || word == "off" || word == "0") return false;
  return std::nullopt;
}

} // namespace pessoa::types
