#include "tools/common/formats/setting_units.hpp"

#include "schema/topic_config.hpp"
#include "tools/common/program/values.hpp"

#include <algorithm>
#include <span>

namespace pessoa::cli {

namespace {

struct setting_unit {
  std::string_view name;
  int64_t factor;
};

// The largest first; of two names for a unit, the first is printed.
constexpr setting_unit time_units[] = {{"d", 86'400'000}, {"h", 3'600'000}, {"m", 60'000},
                                       {"min", 60'000},   {"s", 1000},      {"ms", 1}};
constexpr setting_unit size_units[] = {
    {"TiB", 1ll << 40}, {"TB", 1'000'000'000'000}, {"GiB", 1 << 30}, {"GB", 1'000'000'000}, {"MiB", 1 << 20},
    {"MB", 1'000'000},  {"KiB", 1 << 10},          {"kB", 1000},     {"KB", 1000},          {"B", 1}};

std::span<const setting_unit> units_of(std::string_view key) {
  for (auto& known : topic_config_keys()) {
    if (known.name == key && known.type == "ms") return time_units;
    if (known.name == key && known.type == "bytes") return size_units;
  }
  return {};
}

// Kafka writes "no limit" as -1 for retention, and as the largest number elsewhere.
std::string unlimited_value(std::string_view key) {
  return key.starts_with("retention.") ? "-1" : std::to_string(INT64_MAX);
}

// A decimal number such as 1.5 times the factor, if the product is whole and fits.
std::optional<int64_t> scale_exactly(std::string_view number, int64_t factor) {
  constexpr size_t decimals_max = 6;
  std::string digits{number};
  int64_t divisor = 1;
  if (auto point = digits.find('.'); point != std::string::npos) {
    digits.erase(point, 1);
    if (digits.size() - point > decimals_max) return std::nullopt;
    for (size_t i = point; i < digits.size(); ++i)
      divisor *= 10;
  }
  auto whole = parse_integer(digits, 0, INT64_MAX, "a number");
  if (!whole) return std::nullopt;
  auto fraction = *whole % divisor * factor;
  if (fraction % divisor != 0 || *whole / divisor > (INT64_MAX - fraction / divisor) / factor)
    return std::nullopt;
  return *whole / divisor * factor + fraction / divisor;
}

} // namespace

result<std::string> setting_without_unit(std::string_view key, std::string_view value) {
  auto units = units_of(key);
  if (!units.empty() && value == "unlimited") return unlimited_value(key);
  auto unit_begin = value.find_first_not_of("0123456789.+- \t");
  if (units.empty() || unit_begin == std::string_view::npos) return std::string{value};
  auto number = value.substr(0, unit_begin);
  if (number.ends_with(' ')) number.remove_suffix(1);
  for (auto& unit : units)
    if (unit.name == value.substr(unit_begin))
      if (auto scaled = scale_exactly(number, unit.factor)) return std::to_string(*scaled);
  std::string expected = units.data() == time_units
                             ? "milliseconds, or a duration such as 500ms, 30s, 5m, 12h or 7d"
                             : "bytes, or a size such as 64KiB, 500MB or 1GiB";
  return error{ec::invalid_config,
               std::string{key} + '=' + pessoa::quoted(value) + " is not a whole number of " + expected};
}

std::string setting_with_unit(std::string_view key, std::string_view value) {
  auto units = units_of(key);
  if (!units.empty() && value == unlimited_value(key)) return "unlimited";
  auto number = parse_integer(value, 1, INT64_MAX, "a number");
  if (!number) return std::string{value};
  for (auto& unit : units)
    if (*number % unit.factor == 0) return std::to_string(*number / unit.factor) + std::string{unit.name};
  return std::string{value};
}

} // namespace pessoa::cli
