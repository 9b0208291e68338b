// The Gregorian calendar for all of PostgreSQL's years. Days count from 1 January 1970, and the year 0 is 1 BC.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace pessoa::sql {

// The calendar repeats every 400 years, also its weekdays. That extends std::chrono, whose years have 16 bits.
inline constexpr int64_t cycle_years = 400, cycle_days = 146'097;

// PostgreSQL's dates reach from 4714 BC to the year 5,874,897. Its times end in 294,276, and 64 bits end 30 years earlier.
inline constexpr int64_t date_days_min = -2'440'588, date_days_max = 2'145'042'905,
                         time_days_max = 106'751'980;
// As a count of days or of microseconds. Its negation is -infinity.
inline constexpr int64_t infinitely_late = INT64_MAX;
constexpr bool is_infinite(int64_t count) { return count == infinitely_late || count == -infinitely_late; }

struct calendar_day {
  explicit calendar_day(int64_t days);
  [[nodiscard]] int64_t year() const { return static_cast<int>(date.year()) + cycles * cycle_years; }
  // Of a day near `date`.
  [[nodiscard]] int64_t days_of(std::chrono::sys_days near) const {
    return near.time_since_epoch().count() + cycles * cycle_days;
  }

  int64_t cycles; // by which the day is later than `date`
  std::chrono::year_month_day date;
};

// A day that the other month lacks becomes its last.
int64_t add_months(int64_t days, int64_t months);

struct wide_time {
  __int128_t micros = 0; // without a zone, as if it were UTC
  bool has_zone = false;

  [[nodiscard]] int64_t days() const;
};
// As types::parse_calendar_time(), but also 12026-01-05 and 0044-03-15 12:00 BC, as PostgreSQL writes them.
std::optional<wide_time> parse_any_year(std::string_view text);
// infinity or -infinity, in any case.
std::optional<int64_t> parse_infinity(std::string_view text);

// 2026-01-05, 0044-03-15 BC or infinity.
std::string format_date(int64_t days);
// RFC 3339 in UTC, with such years, and without the Z unless it `has_zone`.
std::string format_time(int64_t micros, bool has_zone = true);

} // namespace pessoa::sql
