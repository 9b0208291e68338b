#include "services/expressions/operand_text.hpp"

#include <algorithm>
#include <charconv>

namespace pessoa::expressions {

namespace {

using text_outcome = converted_text::outcome;

constexpr std::string_view digit_characters = "0123456789";

size_t count_leading_digits(std::string_view text) {
  return std::min(text.find_first_not_of(digit_characters), text.size());
}

// Requires: all of it is a number.
converted_text convert_number(std::string_view text) {
  if (text.starts_with('+')) text.remove_prefix(1);
  int64_t integer = 0;
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), integer);
  const bool is_integer = problem == std::errc{} && end == text.data() + text.size();
  return {is_integer ? text_outcome::integer : text_outcome::real, integer};
}

// Whether `rest` belongs to the number before it, as in 21,53 or 1 234, and unlike in 12 ms.
bool continues_number(std::string_view rest, conversion to) {
  for (const std::string_view mark : {",", ".", "'", "_", "\u2019", "\u00a0", "\u202f"})
    if (rest.starts_with(mark)) return count_leading_digits(rest.substr(mark.size())) > 0;
  if (rest.empty()) return false;
  const auto digits = count_leading_digits(rest.substr(1));
  if (rest.front() == ' ') return digits == 3;
  // An integer may be meant to be the year of a date, or the hour of a time.
  return to == conversion::cast_real && digits > 0 && std::string_view{"-:/"}.find(rest.front()) != rest.npos;
}

// CAST skips spaces, and reads the longest number that follows.
converted_text convert_for_cast(std::string_view text, conversion to) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t\n\v\f\r"), text.size()));
  constexpr size_t number_size_max = 400; // more than a double has digits; it bounds the search
  auto size = std::min({text.find_first_not_of("+-.0123456789eE"), text.size(), number_size_max});
  while (size > 0 && !types::split_number(text.substr(0, size)))
    --size;
  const auto number = text.substr(0, size), rest = text.substr(size);
  const bool is_hex = number == "0" && (rest.starts_with('x') || rest.starts_with('X'));
  if (number.empty() || is_hex || continues_number(rest, to)) return {text_outcome::refused};
  // CAST('1e3' AS INTEGER) is 1.
  const bool has_exponent = number.find_first_of("eE") != number.npos;
  return {to == conversion::cast_integer && has_exponent ? text_outcome::real : text_outcome::unchanged};
}

// The power of ten of the first digit, and the digits without zeros at either end. Zero has no digits.
std::pair<int64_t, std::string> magnitude_of(const types::number_text& number) {
  auto digits = std::string{number.whole}.append(number.fraction);
  const auto first = digits.find_first_not_of('0');
  if (first == digits.npos) return {INT64_MIN, ""};
  return {std::ssize(number.whole) - static_cast<int64_t>(first) + number.exponent,
          digits.substr(first, digits.find_last_not_of('0') + 1 - first)};
}

} // namespace

converted_text convert_text(std::string_view text, conversion to) {
  if (text.empty()) return {text_outcome::null};
  if (to == conversion::cast_integer || to == conversion::cast_real) return convert_for_cast(text, to);
  if (types::split_number(text)) return convert_number(text);
  if (to == conversion::truth || to == conversion::equal_truth)
    if (const auto truth = types::parse_boolean(text)) return {text_outcome::integer, *truth ? 1 : 0};
  return {to == conversion::number || to == conversion::truth ? text_outcome::refused
                                                              : text_outcome::unchanged};
}

int compare_decimals(const types::number_text& left, const types::number_text& right) {
  const auto a = magnitude_of(left), b = magnitude_of(right);
  const int sign_a = a.second.empty() ? 0 : left.negative ? -1 : 1;
  const int sign_b = b.second.empty() ? 0 : right.negative ? -1 : 1;
  if (sign_a != sign_b) return sign_a < sign_b ? -1 : 1;
  return a == b ? 0 : a < b ? -sign_a : sign_a;
}

} // namespace pessoa::expressions
