// to_date and to_timestamp. As in PostgreSQL, separators need not match, text behind the format's end is ignored, and
// units behind the text's end have their least value.
#include "schema/base/text.hpp"
#include "schema/base/utf8.hpp"
#include "services/sql/evaluator/time_format.hpp"
#include "services/sql/values/other_dates.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <span>

namespace pessoa::sql {

namespace {

bool is_white(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }
bool is_figure(char c) { return c >= '0' && c <= '9'; }
bool separates_units(char c) {
  return is_white(c) || (c > ' ' && c < 0x7f && !is_figure(c) && ((c | ' ') < 'a' || (c | ' ') > 'z'));
}

// Whether the text for that part begins with a digit, so that the number before it ends by its width.
bool continues_digits(const time_format::part& next) {
  using enum time_format::unit;
  if (next.of == literal) return is_figure(next.text.front());
  return next.width > 0 && next.of != month_name && next.of != weekday_name && next.of != offset_hours;
}

// The year that ends in these digits and is nearest to 2020.
int64_t completed_year(int64_t digits) {
  return digits + (digits < 70 ? 2000 : digits < 100 ? 1900 : digits < 520 ? 2000 : 1000);
}

class time_reader {
public:
  time_reader(const time_format& format, std::string_view text) : format_(format), text_(text) {}

  read_time_result run() {
    const auto& parts = format_.parts;
    for (size_t i = 0; i < parts.size() && at_ < text_.size(); ++i) {
      const bool is_literal = parts[i].of == unit::literal;
      is_exact_ = is_exact_ || parts[i].of == unit::exact_spacing;
      if (!is_literal || i == 0) skip_spare_spaces();
      if (is_literal) {
        skip_literal(parts[i]);
        continue;
      }
      read_unit(parts[i], i + 1 < parts.size() && continues_digits(parts[i + 1]));
      surplus_ = 0;
      skip_spare_spaces();
    }
    const auto micros = midnight() + clock();
    return {micros, rounding_of(micros), offset()};
  }

private:
  using unit = time_format::unit;

  [[noreturn]] void fail(const std::string& reason) const {
    throw data_error{describe(std::string{text_}) + " does not fit the format " + describe(format_.text)
                     + ": " + reason};
  }

  [[nodiscard]] char next() const { return at_ < text_.size() ? text_[at_] : '\0'; }
  void skip_characters(size_t count) { at_ += first_characters(text_.substr(at_), count).size(); }

  void skip_spare_spaces() {
    for (; !is_exact_ && is_white(next()); ++at_)
      ++surplus_;
  }

  void skip_literal(const time_format::part& part) {
    const bool is_separator = !part.is_quoted && separates_units(part.text.front());
    const bool stays = is_separator ? !separates_units(next()) : surplus_ > 0;
    if (stays && !is_exact_)
      --surplus_;
    else
      skip_characters(1);
  }

  // Also returns the bytes that it took, with spaces and a sign.
  std::pair<int64_t, size_t> take_number(const time_format::part& part, bool is_followed_by_digits) {
    const auto begin = at_;
    while (is_white(next()))
      ++at_;
    const bool has_width = is_followed_by_digits && !part.is_unpadded && part.ordinal.empty();
    const auto field = text_.substr(at_, has_width ? part.width : text_.npos);
    const size_t sign_bytes = field.starts_with('+') && !field.starts_with("+-") ? 1 : 0;
    int32_t number = 0;
    const auto [end, why] = std::from_chars(field.data() + sign_bytes, field.data() + field.size(), number);
    const auto taken = static_cast<size_t>(end - field.data());
    if (why == std::errc::result_out_of_range) fail(part.text + " is out of range");
    if (why != std::errc{}) fail(part.text + " needs a number");
    if (has_width && taken < part.width) fail(part.text + " needs " + std::to_string(part.width) + " digits");
    at_ += taken;
    return {number, at_ - begin};
  }

  // Counts from 0.
  int64_t take_name(const time_format::part& part, std::span<const std::string_view> names) {
    for (size_t i = 0; i < names.size(); ++i)
      if (const auto name = names[i].substr(0, part.width > 0 ? part.width : text_.npos);
          lower_case(text_.substr(at_, name.size())) == lower_case(name)) {
        at_ += name.size();
        return static_cast<int64_t>(i);
      }
    fail(part.text + " needs a name such as "
         + std::string{names[0].substr(0, part.width > 0 ? part.width : 9)});
  }

  void set(unit of, int64_t amount, const time_format::part& part) {
    auto& held = amounts_.at(static_cast<size_t>(of));
    if (held != 0 && held != amount)
      fail(part.text + " contradicts an earlier pattern" + (of == unit::month ? "; minutes are MI" : ""));
    held = amount;
  }
  [[nodiscard]] int64_t get(unit of) const { return amounts_.at(static_cast<size_t>(of)); }

  void read_unit(const time_format::part& part, bool is_followed_by_digits) {
    static constexpr std::string_view halves[] = {"AM", "PM"}, dotted_halves[] = {"A.M.", "P.M."};
    has_halves_ = has_halves_ || part.of == unit::half_of_day || part.of == unit::hour_of_12;
    switch (part.of) {
    case unit::exact_spacing:
      return;
    case unit::month_name:
      return set(unit::month, take_name(part, month_names) + 1, part);
    case unit::weekday_name:
      return set(part.of, take_name(part, weekday_names) + 1, part);
    case unit::half_of_day:
      return set(part.of, take_name(part, part.text.size() > 2 ? dotted_halves : halves), part);
    case unit::offset_hours:
    case unit::offset_minutes:
      read_offset_sign(part.of == unit::offset_hours);
      return set(part.of, take_number(part, is_followed_by_digits).first, part);
    default:
      read_count(part, is_followed_by_digits);
      if (!part.ordinal.empty()) skip_characters(2);
    }
  }

  // A separator of the format may have taken the minus.
  void read_offset_sign(bool is_before_hours) {
    if (is_before_hours && (next() == '+' || next() == '-' || next() == ' '))
      offset_sign_ = text_[at_++] == '-' ? -1 : 1;
    else if (is_before_hours)
      offset_sign_ = surplus_ > 0 && text_[at_ - 1] == '-' ? -1 : 1;
    else if (offset_sign_ == 0)
      offset_sign_ = 1;
  }

  void read_count(const time_format::part& part, bool is_followed_by_digits) {
    auto [number, bytes] = take_number(part, is_followed_by_digits);
    if (number < 0) fail(part.text + " is negative");
    if (part.of == unit::year && part.width < 4 && bytes < 4) number = completed_year(number);
    if (part.of != unit::fraction && part.of != unit::rounded_fraction)
      return set(part.of == unit::hour_of_12 ? unit::hour : part.of, number, part);
    const bool counts_ms = part.of == unit::fraction && part.width == 3;
    for (auto digits = bytes; digits < (counts_ms ? 3 : 6); ++digits)
      number *= 10;
    if (part.of == unit::rounded_fraction) fraction_digits_ = part.width;
    // MS adds to the others, so it has a place of its own.
    set(counts_ms ? unit::fraction : unit::rounded_fraction,
        counts_ms ? number * types::micros_per_ms : number, part);
  }

  int64_t checked(int64_t amount, int64_t min, int64_t max, const char* name) const {
    if (amount < min || amount > max) fail(std::string{"there is no "} + name + " " + std::to_string(amount));
    return amount;
  }

  [[nodiscard]] int64_t midnight() const {
    namespace ch = std::chrono;
    const auto at_least_1 = [this](unit of) { return std::max<int64_t>(1, get(of)); };
    const ch::year year{static_cast<int>(checked(get(unit::year), 1, 9999, "year"))};
    const auto month = year / static_cast<int>(checked(at_least_1(unit::month), 1, 12, "month"));
    const auto days =
        checked(at_least_1(unit::day), 1, static_cast<unsigned>((month / ch::last).day()), "day")
        + checked(at_least_1(unit::day_of_year), 1, year.is_leap() ? 366 : 365, "day") - 2;
    return (ch::sys_days{month / 1}.time_since_epoch().count() + days) * types::micros_per_day;
  }

  [[nodiscard]] int64_t clock() const {
    auto hour = checked(get(unit::hour), 0, 23, "hour");
    if (has_halves_ && (hour < 1 || hour > 12))
      fail("a clock of 12 hours has no hour " + std::to_string(hour) + "; write HH24, without AM");
    if (has_halves_) hour = hour % 12 + 12 * get(unit::half_of_day);
    return hour * types::micros_per_hour
           + checked(get(unit::minute), 0, 59, "minute") * types::micros_per_minute
           + checked(get(unit::second), 0, 59, "second") * types::micros_per_second
           + checked(get(unit::fraction) + get(unit::rounded_fraction), 0, types::micros_per_second - 1,
                     "microsecond");
  }

  // PostgreSQL counts from the year 2000, and rounds a half away from there.
  [[nodiscard]] int64_t rounding_of(int64_t micros) const {
    constexpr int64_t year_2000 = 10'957 * types::micros_per_day;
    int64_t step = 1;
    for (auto digits = fraction_digits_; digits < 6; ++digits)
      step *= 10;
    return types::floor_div(micros + (micros < year_2000 ? step - 1 : step) / 2, step) * step - micros;
  }

  [[nodiscard]] std::optional<int64_t> offset() const {
    if (offset_sign_ == 0) return std::nullopt;
    return offset_sign_
           * (checked(get(unit::offset_hours), 0, 15, "offset with the hour") * types::micros_per_hour
              + checked(get(unit::offset_minutes), 0, 59, "offset with the minute")
                    * types::micros_per_minute);
  }

  const time_format& format_;
  std::string_view text_;
  size_t at_ = 0;
  int64_t surplus_ = 0; // the characters skipped since the last unit, minus those that the format has there
  bool is_exact_ = false, has_halves_ = false;
  int64_t offset_sign_ = 0;
  size_t fraction_digits_ = 6;
  std::array<int64_t, static_cast<size_t>(unit::offset_minutes) + 1> amounts_{}; // 0: not given
};

} // namespace

read_time_result read_time(const time_format& format, std::string_view text) {
  return time_reader{format, text}.run();
}

} // namespace pessoa::sql
