// The time parser of all tools, and the form in which they print times and intervals. Times count microseconds since
// 1970, within the years 1 to 9999; finer digits are cut off.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace pessoa::types {

inline constexpr int64_t micros_per_ms = 1000, micros_per_second = 1'000'000,
                         micros_per_minute = 60 * micros_per_second, micros_per_hour = 60 * micros_per_minute,
                         micros_per_day = 24 * micros_per_hour, micros_per_month = 30 * micros_per_day;
inline constexpr int64_t time_micros_min = -62'135'596'800 * micros_per_second,
                         time_micros_max = 253'402'300'800 * micros_per_second - 1;

// Rounds down, also below 0. Requires: unit > 0.
constexpr int64_t floor_div(int64_t amount, int64_t unit) {
  return amount / unit - (amount % unit < 0 ? 1 : 0);
}

struct calendar_time {
  int64_t micros = 0; // without a zone, as if it were UTC
  bool has_zone = false;
};

// 2026-01-05, then optionally T or a space and 10:00, :05 and .25, then optionally Z, UTC, +01, +0100 or +01:00.
std::optional<calendar_time> parse_calendar_time(std::string_view text);

// A number since 1970. Its size tells the unit: seconds from 10^8, milliseconds from 10^11, microseconds from
// 10^14 and nanoseconds from 10^17. A smaller number is no time.
std::optional<int64_t> parse_epoch_time(std::string_view number);

// RFC 3339 in UTC, with the fraction that it needs: 2026-01-05T10:00:05.25Z.
std::string format_rfc3339(int64_t micros);

struct interval_value {
  int64_t micros = 0; // of all but the months, with 24 hours for a day
  int32_t days = 0;   // the part of that which moves a time by the calendar
  int32_t months = 0;

  [[nodiscard]] __int128_t clock_micros() const { return micros - __int128_t{days} * micros_per_day; }
  // Intervals compare by this. As in PostgreSQL, a month has 30 days.
  [[nodiscard]] __int128_t length() const { return micros + __int128_t{months} * micros_per_month; }
};
// With a day for each 24 hours.
constexpr interval_value interval_in_days(int64_t micros) {
  return {micros, static_cast<int32_t>(micros / micros_per_day)};
}

// "90 minutes", "1h 30m", "1 year 2 mons 1 day 02:00:00". None for a bare number.
std::optional<interval_value> parse_interval(std::string_view text);
// "1 day 02:00:00" or "26:00:00", as PostgreSQL prints them.
std::string format_interval(interval_value span);

} // namespace pessoa::types
