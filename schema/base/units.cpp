#include "schema/base/units.hpp"

#include "schema/base/text.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <span>

namespace pessoa {

namespace {

struct named_unit {
  std::string_view name;
  int64_t factor;
};

// The largest first; of several names for a unit, the first is printed. Units behind the smallest are only read.
constexpr int64_t day_ms = 86'400'000;
constexpr auto duration_units = std::to_array<named_unit>({{"d", day_ms},
                                                           {"h", 3'600'000},
                                                           {"m", 60'000},
                                                           {"min", 60'000},
                                                           {"s", 1000},
                                                           {"ms", 1},
                                                           {"w", 7 * day_ms},
                                                           {"y", 365 * day_ms}});
constexpr auto byte_units = std::to_array<named_unit>({{"TiB", int64_t{1} << 40},
                                                       {"TB", 1'000'000'000'000},
                                                       {"GiB", 1 << 30},
                                                       {"GB", 1'000'000'000},
                                                       {"MiB", 1 << 20},
                                                       {"MB", 1'000'000},
                                                       {"KiB", 1 << 10},
                                                       {"kB", 1000},
                                                       {"KB", 1000},
                                                       {"B", 1}});
constexpr auto count_units =
    std::to_array<named_unit>({{"G", 1'000'000'000}, {"M", 1'000'000}, {"k", 1000}, {"K", 1000}, {"", 1}});

std::optional<int64_t> factor_of(std::string_view name, std::span<const named_unit> units) {
  for (const auto& unit : units)
    if (unit.name == name) return unit.factor;
  return std::nullopt;
}

struct quantity_text {
  std::string_view number; // digits, at least one, and at most one point
  std::string_view unit;
};

std::optional<quantity_text> split_number_and_unit(std::string_view text) {
  const auto number = text.substr(0, text.find_first_not_of("0123456789."));
  if (number.empty() || number == "." || number.find('.') != number.rfind('.')) return std::nullopt;
  auto unit = text.substr(number.size());
  if (unit.size() > 1 && unit.front() == ' ') unit.remove_prefix(1);
  return quantity_text{number, unit};
}

// `base_unit` is the plural of what the product counts.
result<int64_t> multiply_decimal(std::string_view number, int64_t factor, rounding fractions,
                                 const std::string& base_unit) {
  const auto point = std::min(number.find('.'), number.size());
  // Long multiplication from the last decimal on, which is exact for any number of them. The carry stays below the
  // factor, and `first_decimal` ends as the product's first digit behind the point.
  int64_t carry = 0;
  int64_t first_decimal = 0;
  for (size_t end = number.size(); end > point + 1; --end) {
    const int64_t sum = (number[end - 1] - '0') * factor + carry;
    carry = sum / 10;
    first_decimal = sum % 10;
    if (first_decimal != 0 && fractions == rounding::reject)
      return {ec::invalid_argument,
              "not a whole number of " + base_unit + ": round it, or use a smaller unit"};
  }
  if (first_decimal >= 5) ++carry;
  int64_t whole = 0;
  const bool fits =
      point == 0 || std::from_chars(number.data(), number.data() + point, whole).ec == std::errc{};
  if (!fits || whole > (INT64_MAX - carry) / factor)
    return {ec::invalid_argument, "too large: the limit is 2^63-1 " + base_unit};
  return whole * factor + carry;
}

// Other programs read 5m, 5mb or 5Mb as 5MB, as 5MiB or as megabits, so the user must choose.
std::optional<error> ambiguous_size_error(std::string_view unit) {
  constexpr std::string_view prefixes = "kmgt";
  constexpr std::array<std::string_view, 4> choices{"kB or KiB", "MB or MiB", "GB or GiB", "TB or TiB"};
  const auto lower = lower_case(unit);
  const auto index = lower.empty() ? std::string_view::npos : prefixes.find(lower.front());
  if (index == std::string_view::npos) return std::nullopt;
  if (const auto rest = lower.substr(1); !rest.empty() && rest != "b" && rest != "i" && rest != "ib")
    return std::nullopt;
  return error{ec::invalid_argument, "ambiguous: write the unit as " + std::string{choices.at(index)}
                                         + " (powers of 1000 or of 1024)"};
}

std::string in_largest_unit(int64_t value, std::span<const named_unit> units) {
  PESSOA_ASSERT(value > 0, value);
  const auto unit =
      std::ranges::find_if(units, [value](const auto& each) { return value % each.factor == 0; });
  PESSOA_ASSERT(unit != units.end(), value);
  return std::to_string(value / unit->factor).append(unit->name);
}

} // namespace

result<int64_t> parse_size(std::string_view text, std::string_view expected) {
  if (const auto parts = split_number_and_unit(text)) {
    auto factor = factor_of(parts->unit, byte_units);
    if (!factor) factor = factor_of(parts->unit, count_units);
    if (factor) return multiply_decimal(parts->number, *factor, rounding::reject, "bytes");
    if (auto why = ambiguous_size_error(parts->unit)) return *std::move(why);
  }
  return {ec::invalid_argument, "not " + std::string{expected}};
}

result<int64_t> parse_milliseconds(std::string_view text, rounding fractions) {
  if (const auto parts = split_number_and_unit(text))
    if (const auto factor = factor_of(parts->unit, duration_units))
      return multiply_decimal(parts->number, *factor, fractions, "milliseconds");
  return {ec::invalid_argument, "not a duration such as 250ms, 10s, 5m, 2h or 7d"};
}

std::string_view without_per_second(std::string_view text) {
  if (text.ends_with("/s")) text.remove_suffix(2);
  return text;
}

result<double> parse_per_second(std::string_view text) {
  if (const auto parts = split_number_and_unit(without_per_second(text))) {
    const auto factor = factor_of(parts->unit, count_units);
    const auto digits = parts->number;
    double number = 0;
    if (factor && std::from_chars(digits.data(), digits.data() + digits.size(), number).ec == std::errc{})
      return number * static_cast<double>(*factor);
  }
  return {ec::invalid_argument, "not a rate such as 1000/s or 10k"};
}

result<bool> parse_switch(std::string_view text) {
  if (text == "on" || text == "true") return true;
  if (text == "off" || text == "false") return false;
  return error{ec::invalid_argument, "neither on nor off"};
}

bool has_unit(std::string_view text) {
  return std::ranges::any_of(text, [](char c) {
    return static_cast<unsigned char>(c) > ' ' && (c < '0' || c > '9') && c != '.' && c != '+' && c != '-';
  });
}

std::string format_size(int64_t bytes) { return in_largest_unit(bytes, byte_units); }

std::string format_milliseconds(int64_t milliseconds) {
  return in_largest_unit(milliseconds, duration_units);
}

std::string format_bytes(double bytes) {
  static constexpr const char* units[] = {"B", "kB", "MB", "GB", "TB"};
  size_t unit = 0;
  while (bytes >= 1000 && unit + 1 < std::size(units)) {
    bytes /= 1000;
    ++unit;
  }
  return format_decimal(bytes, unit == 0 ? 0 : 1) + " " + units[unit];
}

std::string format_decimal(double number, int decimals) {
  std::array<char, 400> text{}; // holds the largest double
  const auto written = std::to_chars(text.begin(), text.end(), number, std::chars_format::fixed, decimals);
  return {text.begin(), written.ptr};
}

} // namespace pessoa
