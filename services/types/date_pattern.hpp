// Reads dates and times that are written in a stated format, such as DD.MM.YYYY HH24:MI.
//
// The fields have PostgreSQL's names, but reading is strict: separators must match, and no text may be left over. So a
// wrong format gives no date, and never another date.
#pragma once

#include "schema/base/result.hpp"
#include "services/types/time_text.hpp"

#include <vector>

namespace pessoa::types {

class date_pattern {
public:
  // The parts of a date are in the order of their significance.
  enum class field : uint8_t {
    year,
    month,
    day,
    hour,
    minute,
    second,
    fraction,
    meridiem,
    offset,
    weekday,
    literal
  };

  // Error: invalid_argument, for an unknown or repeated field, and for a format that does not determine a date.
  static result<date_pattern> parse(std::string_view format);
  // A format that may lack the date. Requires: its fields are known.
  static date_pattern fragment(std::string_view format);

  // Numbers need no leading zeros. The text may lack the whole time of day, or its seconds.
  [[nodiscard]] std::optional<calendar_time> read(std::string_view text) const;

  [[nodiscard]] const std::string& format() const { return format_; }
  [[nodiscard]] bool has(field wanted) const;
  // Those that are written in digits, from left to right.
  [[nodiscard]] std::vector<field> numeric_fields() const;

private:
  enum class spelling : uint8_t { digits, two_digit_year, twelve_hours, short_name, full_name };
  struct step {
    field is = field::literal;
    spelling as = spelling::digits;
    std::string literal = {};
  };
  class reader;

  static result<date_pattern> split(std::string_view format);
  [[nodiscard]] result<void> check_fields() const;

  std::string format_;
  std::vector<step> steps_;
  size_t date_end_ = 0; // of steps_; only the time of day follows
};

} // namespace pessoa::types
