// The Gregorian calendar for any year. Days count from 1 January 1970, and the year 0 is 1 BC.
#pragma once

#include <chrono>
#include <cstdint>

namespace pessoa::sql {

// The calendar repeats every 400 years, also its weekdays. That extends std::chrono, whose years have 16 bits.
inline constexpr int64_t cycle_years = 400, cycle_days = 146'097;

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

} // namespace pessoa::sql
