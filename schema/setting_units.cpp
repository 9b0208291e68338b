#include "schema/setting_units.hpp"

#include "schema/base/units.hpp"
#include "schema/topic_config.hpp"

#include <charconv>

namespace pessoa {

namespace {

enum class setting_unit : uint8_t { none, milliseconds, bytes };

setting_unit unit_of_setting(std::string_view key) {
  for (const auto& known : topic_config_keys()) {
    if (known.name == key && known.type == "ms") return setting_unit::milliseconds;
    if (known.name == key && known.type == "bytes") return setting_unit::bytes;
  }
  return setting_unit::none;
}

// Kafka writes "no limit" as -1 for retention, and as the largest number elsewhere.
std::string unlimited_value(std::string_view key) {
  return key.starts_with("retention.") || key.starts_with("local.retention.") ? "-1"
                                                                              : std::to_string(INT64_MAX);
}

} // namespace

result<std::string> setting_without_unit(std::string_view key, std::string_view value) {
  const auto unit = unit_of_setting(key);
  if (unit == setting_unit::none || !has_unit(value)) return std::string{value};
  if (value == "unlimited") return unlimited_value(key);
  const auto number = unit == setting_unit::bytes ? parse_size(value) : parse_milliseconds(value);
  if (number) return std::to_string(*number);
  return {ec::invalid_config,
          std::string{key} + '=' + pessoa::quoted(value) + " is " + number.error().message};
}

std::string setting_with_unit(std::string_view key, std::string_view value) {
  const auto unit = unit_of_setting(key);
  if (unit == setting_unit::none) return std::string{value};
  if (value == unlimited_value(key)) return "unlimited";
  int64_t number = 0;
  const auto [end, failure] = std::from_chars(value.data(), value.data() + value.size(), number);
  if (failure != std::errc{} || end != value.data() + value.size() || number < 1) return std::string{value};
  return unit == setting_unit::bytes ? format_size(number) : format_milliseconds(number);
}

} // namespace pessoa
