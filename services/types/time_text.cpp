#include "services/types/time_text.hpp"

#include "schema/base/text.hpp"
#include "services/types/number_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cmath>

namespace pessoa::types {

namespace {

constexpr std::string_view decimal_digits = "0123456789";

// Consumes a text from its front. After a mismatch it stays failed.
class field_reader {
public:
  explicit field_reader(std::string_view text) : rest_(text) {}

  bool take(std::string_view any_of) {
    if (rest_.empty() || any_of.find(rest_.front()) == std::string_view::npos) return false;
    rest_.remove_prefix(1);
    return true;
  }
  void expect(std::string_view any_of) { failed_ = !take(any_of) || failed_; }
  std::string_view take_all(std::string_view any_of) {
    const auto taken = rest_.substr(0, rest_.find_first_not_of(any_of));
    rest_.remove_prefix(taken.size());
    return taken;
  }
  int number(size_t digits, int max) {
    int out = 0;
    for (size_t i = 0; i < digits; ++i) {
      failed_ = failed_ || !at_digit();
      if (failed_) return 0;
      out = out * 10 + (rest_.front() - '0');
      rest_.remove_prefix(1);
    }
    failed_ = failed_ || out > max;
    return out;
  }
  // The rest of a clock's reading behind its hour and colon. A leap second is the first instant after it.
  int64_t minutes_and_seconds() {
    int64_t micros = number(2, 59) * micros_per_minute;
    if (!take(":")) return micros;
    micros += number(2, 60) * micros_per_second;
    if (!take(".,")) return micros;
    failed_ = failed_ || !at_digit();
    for (int64_t weight = micros_per_second / 10; at_digit(); weight /= 10)
      micros += number(1, 9) * weight;
    return micros;
  }

  [[nodiscard]] bool at_digit() const {
    return !failed_ && !rest_.empty() && rest_.front() >= '0' && rest_.front() <= '9';
  }
  [[nodiscard]] std::string_view rest() const { return rest_; }
  [[nodiscard]] bool failed() const { return failed_; }

private:
  std::string_view rest_;
  bool failed_ = false;
};

std::optional<int64_t> parse_utc_offset(std::string_view text) {
  if (text.starts_with(' ')) text.remove_prefix(1);
  if (text == "Z" || text == "z" || text == "UTC") return 0;
  field_reader in{text};
  in.expect("+-");
  int64_t micros = in.number(2, 23) * micros_per_hour;
  if (in.take(":") || in.at_digit()) micros += in.number(2, 59) * micros_per_minute;
  if (in.take(":")) micros += in.number(2, 59) * micros_per_second;
  if (in.failed() || !in.rest().empty()) return std::nullopt;
  return text.starts_with('-') ? -micros : micros;
}

// The digits before the point, without leading zeros. Not above 0 for a number below 1.
int64_t count_whole_digits(const number_text& number) {
  if (const auto first = number.whole.find_first_not_of('0'); first != std::string_view::npos)
    return std::ssize(number.whole.substr(first)) + number.exponent;
  const auto first = number.fraction.find_first_not_of('0');
  return first == std::string_view::npos ? INT32_MIN : number.exponent - static_cast<int64_t>(first);
}

// The whole part of number * 10^shift, if it has at most 18 digits.
std::optional<int64_t> shifted_integer(const number_text& number, int shift) {
  const auto digits = count_whole_digits(number) + shift;
  if (digits > 18) return std::nullopt;
  const auto point = std::ssize(number.whole), end = point + number.exponent + shift;
  int64_t out = 0;
  for (auto i = end - digits; i < end; ++i) {
    const auto part = i < point ? number.whole : number.fraction;
    const auto at = static_cast<size_t>(i < point ? i : i - point);
    out = out * 10 + (at < part.size() ? part[at] - '0' : 0);
  }
  return number.negative ? -out : out;
}

std::optional<int64_t> interval_unit(std::string_view word) {
  static constexpr std::pair<std::string_view, int64_t> units[] = {
      {" us usec usecs microsecond microseconds ", 1},
      {" ms msec msecs millisecond milliseconds ", micros_per_ms},
      {" s sec secs second seconds ", micros_per_second},
      {" m min mins minute minutes ", micros_per_minute},
      {" h hr hrs hour hours ", micros_per_hour},
      {" d day days ", micros_per_day},
      {" w week weeks ", 7 * micros_per_day},
      {" mon mons month months ", micros_per_month},
      {" y yr yrs year years ", 12 * micros_per_month}};
  for (const auto& [names, micros] : units)
    if (names.find(" " + std::string{word} + " ") != std::string_view::npos) return micros;
  return std::nullopt;
}

// PostgreSQL rounds the fraction of an interval in floating point, which decides at half a microsecond.
double fraction_in(std::string_view number) {
  double out = 0;
  number.remove_prefix(std::min(number.size(), number.find('.')));
  std::from_chars(number.data(), number.data() + number.size(), out, std::chars_format::fixed);
  return out;
}

// One amount with its unit, or a clock's reading. Adds its calendar days to `days`, and moves its months to `months`.
std::optional<__int128_t> take_interval_part(field_reader& in, __int128_t& days, __int128_t& months) {
  const auto number = in.take_all("+-.0123456789");
  const auto amount = split_number(number);
  const auto whole = amount ? shifted_integer({.whole = amount->whole}, 0) : std::nullopt;
  if (!whole) return std::nullopt;
  __int128_t micros = 0;
  if (amount->fraction.empty() && in.take(":")) {
    const auto clock = in.rest();
    micros = __int128_t{*whole} * micros_per_hour + in.minutes_and_seconds();
    if (const auto fraction = fraction_in(clock.substr(0, clock.size() - in.rest().size())); fraction > 0)
      micros += std::llrint(fraction * micros_per_second) - micros % micros_per_second;
  } else {
    in.take_all(" ");
    const auto unit = interval_unit(in.take_all("abcdefghijklmnopqrstuvwxyz"));
    if (!unit) return std::nullopt;
    micros = __int128_t{*whole} * *unit
             + std::llrint(std::ceil(fraction_in(number) * static_cast<double>(*unit) - 0.5));
    if (*unit >= micros_per_month) {
      // A fraction of a year is rounded to months, and one of a month becomes days.
      const bool is_year = *unit > micros_per_month;
      const auto count = is_year ? __int128_t{*whole} * 12 + std::llrint(fraction_in(number) * 12)
                                 : micros / micros_per_month;
      months += amount->negative ? -count : count;
      micros = is_year ? 0 : micros % micros_per_month;
    }
    if (*unit >= micros_per_day) days += (amount->negative ? -micros : micros) / micros_per_day;
  }
  return amount->negative ? -micros : micros;
}

// Requires: neither is negative.
std::string format_clock(int64_t hours, int64_t micros) {
  auto text = fmt::format("{:02}:{:02}:{:02}", hours + micros / micros_per_hour,
                          micros / micros_per_minute % 60, micros / micros_per_second % 60);
  if (micros % micros_per_second == 0) return text;
  text += fmt::format(".{:06}", micros % micros_per_second);
  return text.erase(text.find_last_of(decimal_digits.substr(1)) + 1);
}

} // namespace

std::optional<calendar_time> parse_calendar_time(std::string_view text) {
  namespace ch = std::chrono;
  field_reader in{text};
  const ch::year year{in.number(4, 9999)};
  in.expect("-");
  const ch::month month{static_cast<unsigned>(in.number(2, 12))};
  in.expect("-");
  const ch::year_month_day date{year, month, ch::day{static_cast<unsigned>(in.number(2, 31))}};
  if (in.failed() || !date.ok()) return std::nullopt;
  calendar_time out{ch::sys_days{date}.time_since_epoch().count() * micros_per_day};
  if (!in.rest().empty()) {
    in.expect("Tt ");
    out.micros += in.number(2, 23) * micros_per_hour;
    in.expect(":");
    out.micros += in.minutes_and_seconds();
    if (in.failed()) return std::nullopt;
  }
  if (!in.rest().empty()) {
    const auto offset = parse_utc_offset(in.rest());
    if (!offset) return std::nullopt;
    out = {out.micros - *offset, true};
  }
  if (out.micros < time_micros_min || out.micros > time_micros_max) return std::nullopt;
  return out;
}

std::optional<int64_t> parse_epoch_time(std::string_view number) {
  const auto parts = split_number(number);
  if (!parts) return std::nullopt;
  const auto digits = count_whole_digits(*parts);
  if (parts->negative || digits < 9 || digits > 20) return std::nullopt;
  const auto micros = shifted_integer(*parts, 6 - 3 * static_cast<int>((digits - 9) / 3));
  if (!micros || *micros < time_micros_min || *micros > time_micros_max) return std::nullopt;
  return micros;
}

std::string format_rfc3339(int64_t micros) {
  namespace ch = std::chrono;
  const auto day = floor_div(micros, micros_per_day);
  const ch::year_month_day date{ch::sys_days{ch::days{day}}};
  return fmt::format("{:04}-{:02}-{:02}T{}Z", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                     format_clock(0, micros - day * micros_per_day));
}

std::optional<interval_value> parse_interval(std::string_view text) {
  const auto lower = lower_case(text);
  field_reader in{lower};
  __int128_t total = 0, days = 0, months = 0;
  in.take_all(" ");
  do {
    const auto part = take_interval_part(in, days, months);
    if (!part || in.failed()) return std::nullopt;
    total += *part;
    if (total > INT64_MAX || total < -INT64_MAX || days > INT32_MAX || days < INT32_MIN || months > INT32_MAX
        || months < INT32_MIN)
      return std::nullopt;
    in.take_all(" ");
  } while (!in.rest().empty());
  return interval_value{static_cast<int64_t>(total), static_cast<int32_t>(days),
                        static_cast<int32_t>(months)};
}

std::string format_interval(interval_value span) {
  std::string out;
  const char* plus = ""; // a positive part shows its sign behind a negative one
  for (const auto& [count, unit] :
       {std::pair{span.months / 12, "year"}, {span.months % 12, "mon"}, {span.days, "day"}}) {
    if (count == 0) continue;
    out += fmt::format("{}{} {}{} ", count > 0 ? plus : "", count, unit, count == 1 ? "" : "s");
    plus = count < 0 ? "+" : "";
  }
  const auto rest = span.clock_micros(), size = rest < 0 ? -rest : rest;
  if (rest == 0 && !out.empty()) return out.erase(out.size() - 1);
  return out + (rest < 0 ? "-" : plus)
         + format_clock(static_cast<int64_t>(size / micros_per_hour),
                        static_cast<int64_t>(size % micros_per_hour));
}

} // namespace pessoa::types
