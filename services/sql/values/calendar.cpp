#include "services/sql/values/calendar.hpp"

#include "schema/base/text.hpp"
#include "services/types/time_text.hpp"

#include <fmt/format.h>

#include <charconv>

namespace pessoa::sql {

namespace {

constexpr std::string_view early_era = " BC";

std::string format_day(int64_t days, std::string_view clock) {
  const calendar_day day{days};
  const auto year = day.year();
  return fmt::format("{:04}-{:02}-{:02}{}{}", year < 1 ? 1 - year : year,
                     static_cast<unsigned>(day.date.month()), static_cast<unsigned>(day.date.day()), clock,
                     year < 1 ? early_era : "");
}

} // namespace

calendar_day::calendar_day(int64_t days)
    : cycles(types::floor_div(days, cycle_days)),
      date(std::chrono::sys_days{std::chrono::days{days - cycles * cycle_days}}) {}

int64_t add_months(int64_t days, int64_t months) {
  constexpr int64_t cycle_months = 12 * cycle_years;
  const calendar_day from{days};
  const auto moved = from.date + std::chrono::months{months % cycle_months};
  return from.days_of(moved.ok() ? std::chrono::sys_days{moved}
                                 : std::chrono::sys_days{moved.year() / moved.month() / std::chrono::last})
         + months / cycle_months * cycle_days;
}

int64_t wide_time::days() const {
  return static_cast<int64_t>(micros / types::micros_per_day) - (micros % types::micros_per_day < 0 ? 1 : 0);
}

std::optional<wide_time> parse_any_year(std::string_view text) {
  if (const auto time = types::parse_calendar_time(text)) return wide_time{time->micros, time->has_zone};
  constexpr int64_t base_year = 2000, year_max = 5'874'897;
  const bool is_early = text.ends_with(early_era);
  if (is_early) text.remove_suffix(early_era.size());
  int64_t year = 0;
  const auto digits =
      static_cast<size_t>(std::from_chars(text.data(), text.data() + text.size(), year).ptr - text.data());
  if (digits < 4 || year < 1 || year > year_max) return std::nullopt;
  if (is_early) year = 1 - year;
  const auto cycles = types::floor_div(year - base_year, cycle_years);
  const auto time =
      types::parse_calendar_time(std::to_string(year - cycles * cycle_years).append(text.substr(digits)));
  if (!time) return std::nullopt;
  const wide_time out{time->micros + __int128_t{cycles} * cycle_days * types::micros_per_day, time->has_zone};
  return out.days() >= date_days_min ? std::optional{out} : std::nullopt;
}

std::optional<int64_t> parse_infinity(std::string_view text) {
  const bool is_negative = text.starts_with('-');
  if (lower_case(text.substr(is_negative ? 1 : 0)) != "infinity") return std::nullopt;
  return is_negative ? -infinitely_late : infinitely_late;
}

std::string format_date(int64_t days) {
  return !is_infinite(days) ? format_day(days, {}) : days < 0 ? "-infinity" : "infinity";
}

std::string format_time(int64_t micros, bool has_zone) {
  if (is_infinite(micros)) return format_date(micros);
  if (has_zone && micros >= types::time_micros_min && micros <= types::time_micros_max)
    return types::format_rfc3339(micros);
  const auto days = types::floor_div(micros, types::micros_per_day);
  auto text = types::format_rfc3339(micros - days * types::micros_per_day);
  if (!has_zone) text.pop_back();
  return format_day(days, std::string_view{text}.substr(text.find('T')));
}

} // namespace pessoa::sql
