#include "services/formats/csv_numbers.hpp"

#include "services/types/number_text.hpp"

#include <algorithm>

namespace pessoa::formats {

namespace {

constexpr int64_t whole_digits_max = 308;

} // namespace

bool is_plain_number(std::string_view cell) {
  const auto number = types::split_number(cell);
  return number && number->is_plain && std::ssize(number->whole) <= whole_digits_max;
}

std::optional<std::string> to_json_number(std::string_view cell) {
  const auto number = types::split_number(cell);
  if (!number) return std::nullopt;
  const auto whole =
      number->whole.substr(std::min(number->whole.find_first_not_of('0'), number->whole.size()));
  if (std::ssize(whole) + number->exponent > whole_digits_max) return std::nullopt;
  std::string out = number->negative ? "-" : "";
  out += whole.empty() ? "0" : whole;
  if (!number->fraction.empty()) out.append(".").append(number->fraction);
  return out.append(cell.substr(std::min(cell.find_first_of("eE"), cell.size())));
}

} // namespace pessoa::formats
