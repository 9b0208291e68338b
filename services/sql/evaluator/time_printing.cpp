// to_char of a time.
#include "schema/base/text.hpp"
#include "services/sql/evaluator/local_time.hpp"
#include "services/sql/evaluator/time_format.hpp"
#include "services/sql/values/other_dates.hpp"

#include <fmt/format.h>

#include <cstdlib>

namespace pessoa::sql {

namespace {

int64_t ten_to_the(size_t exponent) { return exponent == 0 ? 1 : 10 * ten_to_the(exponent - 1); }

// A pattern in capitals or in small letters asks for the same.
std::string in_case_of(std::string_view pattern, std::string_view word) {
  if (pattern.front() >= 'a') return lower_case(word);
  std::string out{word};
  if (pattern.back() < 'a')
    for (auto& c : out)
      c = c >= 'a' ? static_cast<char>(c - 'a' + 'A') : c;
  return out;
}

std::string print_name(const time_format::part& part, std::string_view name) {
  constexpr size_t longest = std::string_view{"September"}.size();
  auto out = in_case_of(part.text, part.width > 0 ? name.substr(0, part.width) : name);
  if (part.width == 0 && !part.is_unpadded) out.resize(longest, ' ');
  return out;
}

std::string print_number(const time_format::part& part, int64_t number, bool may_lose_zeros = true) {
  auto out = fmt::format("{:0{}}", number, part.is_unpadded && may_lose_zeros ? 1 : part.width);
  if (part.ordinal.empty()) return out;
  constexpr std::string_view endings[] = {"th", "st", "nd", "rd"};
  return out + in_case_of(part.ordinal, endings[number % 10 > 3 || number / 10 % 10 == 1 ? 0 : number % 10]);
}

std::string print_year(const time_format::part& part, int64_t year) {
  const auto number = year < 1 ? 1 - year : year;
  return print_number(part, part.width < 4 ? number % ten_to_the(part.width) : number);
}

std::string print_offset(const time_format::part& part, int64_t offset_micros) {
  const auto minutes = std::abs(offset_micros) / types::micros_per_minute;
  if (part.of == time_format::unit::offset_minutes) return fmt::format("{:02}", minutes % 60);
  const bool is_whole = part.of == time_format::unit::offset;
  auto out = fmt::format("{}{:0{}}", offset_micros < 0 ? '-' : '+', minutes / 60,
                         is_whole && part.is_unpadded ? 1 : 2);
  return is_whole && offset_micros % types::micros_per_hour != 0 ? fmt::format("{}:{:02}", out, minutes % 60)
                                                                 : out;
}

int64_t counted_unit(time_format::unit of, const local_time& at) {
  using enum time_format::unit;
  const int64_t day_of_month = static_cast<unsigned>(at.date.day());
  switch (of) {
  case quarter:
    return (at.month() + 2) / 3;
  case month:
    return at.month();
  case week:
    return (at.day_of_year() + 6) / 7;
  case week_of_month:
    return (day_of_month + 6) / 7;
  case day:
    return day_of_month;
  case day_of_year:
    return at.day_of_year();
  case weekday:
    return at.iso_weekday() % 7 + 1;
  case iso_week:
    return at.iso_week();
  case iso_weekday:
    return at.iso_weekday();
  case iso_day_of_year:
    return (at.iso_week() - 1) * 7 + at.iso_weekday();
  case hour:
    return at.clock / types::micros_per_hour;
  case hour_of_12:
    return (at.clock / types::micros_per_hour + 11) % 12 + 1;
  case minute:
    return at.clock / types::micros_per_minute % 60;
  case second:
    return at.clock / types::micros_per_second % 60;
  default:
    return at.clock / types::micros_per_second;
  }
}

std::string print_part(const time_format::part& part, const local_time& at) {
  using enum time_format::unit;
  switch (part.of) {
  case literal:
    return part.text;
  case exact_spacing:
    return {};
  case year:
    return print_year(part, at.year());
  case iso_year:
    return print_year(part, at.iso_year());
  case month_name:
    return print_name(part, month_names[at.month() - 1]);
  case weekday_name:
    return print_name(part, weekday_names[at.iso_weekday() % 7]);
  case half_of_day:
    return in_case_of(part.text.substr(0, 1), at.clock < types::micros_per_day / 2 ? "a" : "p")
           + part.text.substr(1);
  case fraction:
  case rounded_fraction:
    return print_number(part, at.clock % types::micros_per_second / ten_to_the(6 - part.width), false);
  case offset:
  case offset_hours:
  case offset_minutes:
    return print_offset(part, at.offset);
  default:
    return print_number(part, counted_unit(part.of, at));
  }
}

} // namespace

std::string print_time(const time_format& format, int64_t utc_micros, const types::time_zone& zone) {
  const local_time at{utc_micros, zone};
  std::string out;
  for (const auto& part : format.parts)
    out += print_part(part, at);
  return out;
}

} // namespace pessoa::sql
