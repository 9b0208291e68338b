#include "services/registry/formats/time_units.hpp"

#include "schema/base/joined.hpp"
#include "schema/remedies.hpp"

#include <array>

namespace pessoa::registry {

namespace {

constexpr std::array<std::string_view, 4> unit_names{"seconds", "milliseconds", "microseconds",
                                                     "nanoseconds"};

// The years 1990 to 2099. That is less than a factor of 1,000, so a number is plausible in one unit at most.
constexpr int64_t usual_seconds_begin = 631'152'000, usual_seconds_end = 4'102'444'800;
// The years 2000 to 2049 in a spreadsheet, which as days since 1970 are 2070 to 2119.
constexpr int64_t serial_days_begin = 36'526, serial_days_end = 54'789;

bool has_digits_of_date(int64_t number) {
  const auto year = number / 10'000, month = number / 100 % 100, day = number % 100;
  return year >= 1900 && year < 2100 && month >= 1 && month <= 12 && day >= 1 && day <= 31;
}

// Each returns nothing if the number is no plausible time of its kind.
std::string_view plausible_epoch_unit(int64_t number) {
  for (const auto name : unit_names) {
    if (number >= usual_seconds_begin && number < usual_seconds_end) return name;
    number /= 1000;
  }
  return {};
}

std::string_view plausible_calendar_unit(int64_t number) {
  if (has_digits_of_date(number)) return "YYYYMMDD";
  if (has_digits_of_date(number / 1'000'000)) return "YYYYMMDDhhmmss";
  return number >= serial_days_begin && number < serial_days_end ? "a spreadsheet's serial number" : "";
}

error wrong_unit(int64_t number, std::string_view own, std::string_view likely, std::string_view example,
                 remedy_wording wording) {
  return {ec::invalid_record,
          joined(number, " looks like ", likely, ", but the schema counts ", own,
                 ": write it as text, such as \"", example, "\", or ",
                 remedy_text(remedy_code::accept_literal_times, wording), " if it is meant")};
}

result<void> check_unit(int64_t number, std::string_view own, std::string_view example,
                        remedy_wording wording) {
  auto likely = plausible_epoch_unit(number);
  if (likely.empty()) likely = plausible_calendar_unit(number);
  if (likely.empty() || likely == own) return {};
  return wrong_unit(number, joined(own, " since 1970"), likely, example, wording);
}

} // namespace

result<void> check_timestamp_unit(int64_t count, int32_t scale, remedy_wording wording) {
  return check_unit(count, unit_names.at(static_cast<size_t>(scale / 3)), "2026-01-05T10:00:05Z", wording);
}

result<void> check_time_of_day_unit(int64_t count, int32_t scale, remedy_wording wording) {
  const auto own = static_cast<size_t>(scale / 3);
  size_t fitting = 0;
  for (auto seconds = count; seconds > 86'400; seconds /= 1000)
    ++fitting;
  if (fitting <= own || fitting >= unit_names.size()) return {};
  return wrong_unit(count, joined(unit_names.at(own), " since midnight"), unit_names.at(fitting), "10:00:05",
                    wording);
}

result<void> check_date_unit(int64_t days, remedy_wording wording) {
  return check_unit(days, "days", "2026-01-05", wording);
}

} // namespace pessoa::registry
