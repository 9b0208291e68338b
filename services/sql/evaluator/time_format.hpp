// The formats of to_char, to_date and to_timestamp, such as 'DD.MM.YYYY HH24:MI', as PostgreSQL 15 reads them. Names of
// months and days are English.
#pragma once

#include "services/sql/values/value.hpp"

namespace pessoa::sql {

inline constexpr std::string_view weekday_names[] = {"Sunday",   "Monday", "Tuesday", "Wednesday",
                                                     "Thursday", "Friday", "Saturday"};

struct time_format {
  enum class unit : uint8_t {
    // -- to_date and to_timestamp read these ---
    literal,
    exact_spacing, // FX
    year,
    month,
    month_name,
    day,
    day_of_year,
    weekday_name,
    hour,
    hour_of_12,
    half_of_day,
    minute,
    second,
    fraction,
    rounded_fraction,
    offset_hours,
    offset_minutes,
    // -- only to_char has these ---
    offset,
    second_of_day,
    quarter,
    weekday,
    week,
    week_of_month,
    iso_year,
    iso_week,
    iso_weekday,
    iso_day_of_year,
    unsupported
  };

  struct part {
    unit of = unit::literal;
    std::string text; // the pattern as it is written, or one character
    size_t width = 0; // the digits of a number; 3 for a short name
    bool is_quoted = false;
    bool is_unpadded = false; // FM
    std::string ordinal = {}; // TH, th or nothing
  };

  [[nodiscard]] bool has(unit wanted) const;

  std::string text;
  std::vector<part> parts;
};

// Both throw refusal, which names the pattern that they lack.
time_format printing_format(const std::string& text, size_t position);
time_format reading_format(const std::string& text, size_t position);

std::string print_time(const time_format& format, int64_t utc_micros, const types::time_zone& zone);

struct read_time_result {
  int64_t local_micros = 0;
  int64_t rounding_micros = 0; // FF1 to FF5 add it to a time, but not to a date
  std::optional<int64_t> offset_micros = {};
};
// Throws data_error.
read_time_result read_time(const time_format& format, std::string_view text);

} // namespace pessoa::sql
