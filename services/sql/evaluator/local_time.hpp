// A moment as the calendar and the clock of a zone show it.
#pragma once

#include "services/sql/values/calendar.hpp"
#include "services/types/time_text.hpp"
#include "services/types/time_zone.hpp"

#include <chrono>

namespace pessoa::sql {

// Its std::chrono days and years are those of calendar_day::date.
struct local_time : calendar_day {
  // Requires: the time is finite.
  local_time(int64_t utc_micros, const types::time_zone& zone)
      : local_time(utc_micros, zone.offset_at(utc_micros)) {}
  local_time(int64_t utc_micros, int64_t offset_micros)
      : calendar_day(types::floor_div(utc_micros + offset_micros, types::micros_per_day)),
        offset(offset_micros), day(date), clock(utc_micros + offset - days_of(day) * types::micros_per_day) {}

  [[nodiscard]] int64_t month() const { return static_cast<unsigned>(date.month()); }
  [[nodiscard]] int64_t day_of_year() const { return (day - first_of(1)).count() + 1; }
  [[nodiscard]] int64_t iso_weekday() const { return std::chrono::weekday{day}.iso_encoding(); }
  [[nodiscard]] std::chrono::sys_days monday() const { return day - std::chrono::days{iso_weekday() - 1}; }
  [[nodiscard]] std::chrono::sys_days first_of(int64_t month) const {
    return date.year() / static_cast<int>(month) / 1;
  }
  // A week belongs to the year of its Thursday.
  [[nodiscard]] std::chrono::sys_days thursday() const { return monday() + std::chrono::days{3}; }
  [[nodiscard]] int64_t iso_year() const { return calendar_day{days_of(thursday())}.year(); }
  [[nodiscard]] int64_t iso_week() const {
    return (thursday() - std::chrono::sys_days{std::chrono::year_month_day{thursday()}.year() / 1 / 1})
                   .count()
               / 7
           + 1;
  }

  int64_t offset; // local time minus UTC, in microseconds
  std::chrono::sys_days day;
  int64_t clock; // microseconds since midnight
};

} // namespace pessoa::sql
