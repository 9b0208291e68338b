#include "services/types/date_pattern.hpp"

#include "schema/base/assert.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"
#include "services/types/amount_text.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <span>
#include <strings.h>

namespace pessoa::types {

namespace {

constexpr std::string_view english_months[] = {"January",   "February", "March",    "April",
                                               "May",       "June",     "July",     "August",
                                               "September", "October",  "November", "December"};
constexpr std::string_view english_weekdays[] = {"Sunday",   "Monday", "Tuesday", "Wednesday",
                                                 "Thursday", "Friday", "Saturday"};
// As in PostgreSQL, a year of two digits lies in 1970 to 2069.
constexpr int first_year_of_last_century = 70;

bool take_in_any_case(std::string_view& text, std::string_view word) {
  if (text.size() < word.size() || ::strncasecmp(text.data(), word.data(), word.size()) != 0) return false;
  text.remove_prefix(word.size());
  return true;
}

error bad_date_format(std::string_view format, const std::string& why) {
  return {ec::invalid_argument, "the date format " + pessoa::quoted(format) + " " + why
                                    + "; write one such as DD.MM.YYYY or 'MM/DD/YYYY HH24:MI:SS'"};
}

} // namespace

// Consumes one text, step by step.
class date_pattern::reader {
public:
  explicit reader(std::string_view text) : rest_(text) {}

  [[nodiscard]] bool is_at_end() const { return rest_.empty(); }

  bool take_literal(std::string_view literal) {
    auto rest = rest_;
    for (const char c : literal) {
      if (c == ' ' ? !skip_blanks(rest) : !rest.starts_with(c)) return false;
      if (c != ' ') rest.remove_prefix(1);
    }
    rest_ = rest;
    return true;
  }

  // `is_packed`: it touches another number, as in YYYYMMDD, and so needs all its digits.
  bool take_field(const step& wanted, bool is_packed) {
    auto& into = values_.at(static_cast<size_t>(wanted.is));
    switch (wanted.is) {
    case field::year:
      if (wanted.as == spelling::digits) return take_number(4, 4, into) && into > 0;
      if (!take_number(2, 2, into)) return false;
      into += into < first_year_of_last_century ? 2000 : 1900;
      return true;
    case field::weekday:
      return take_name(english_weekdays, wanted.as, into);
    case field::minute:
    case field::second:
      return take_number(2, 2, into) && into < 60;
    case field::fraction:
      return take_fraction(into);
    case field::meridiem:
      into = take_in_any_case(rest_, "PM") ? 12 : 0;
      return into > 0 || take_in_any_case(rest_, "AM");
    case field::offset:
      return take_offset(into);
    case field::hour:
      if (!take_number(is_packed ? 2 : 1, 2, into)) return false;
      if (wanted.as == spelling::digits) return into < 24;
      if (into < 1 || into > 12) return false;
      into %= 12;
      return true;
    default:
      return wanted.as == spelling::digits ? take_number(is_packed ? 2 : 1, 2, into)
                                           : take_name(english_months, wanted.as, into);
    }
  }

  // None for a day that the calendar lacks.
  [[nodiscard]] std::optional<calendar_time> time() const {
    namespace ch = std::chrono;
    const auto of = [this](field wanted) { return values_.at(static_cast<size_t>(wanted)); };
    const ch::year_month_day date{ch::year{of(field::year)},
                                  ch::month{static_cast<unsigned>(of(field::month))},
                                  ch::day{static_cast<unsigned>(of(field::day))}};
    if (!date.ok()) return std::nullopt;
    const auto micros = ch::sys_days{date}.time_since_epoch().count() * micros_per_day
                        + (of(field::hour) + of(field::meridiem)) * micros_per_hour
                        + (of(field::minute) - of(field::offset)) * micros_per_minute
                        + of(field::second) * micros_per_second + of(field::fraction);
    if (micros < time_micros_min || micros > time_micros_max) return std::nullopt;
    return calendar_time{micros, has_zone_};
  }

private:
  [[nodiscard]] bool is_at_digit() const { return !rest_.empty() && rest_[0] >= '0' && rest_[0] <= '9'; }

  bool take_number(size_t digits_min, size_t digits_max, int& into) {
    size_t count = 0;
    for (into = 0; count < digits_max && is_at_digit(); ++count, rest_.remove_prefix(1))
      into = into * 10 + (rest_[0] - '0');
    return count >= digits_min;
  }

  // In microseconds.
  bool take_fraction(int& into) {
    if (!is_at_digit()) return false;
    for (int weight = 100'000; is_at_digit(); weight /= 10, rest_.remove_prefix(1))
      into += (rest_[0] - '0') * weight;
    return true;
  }

  // In minutes.
  bool take_offset(int& into) {
    has_zone_ = true;
    if (take_literal("Z") || take_literal("UTC")) return true;
    const int sign = take_literal("-") ? -1 : take_literal("+") ? 1 : 0;
    int hours = 0, minutes = 0;
    if (sign == 0 || !take_number(2, 2, hours)) return false;
    if ((take_literal(":") || is_at_digit()) && !take_number(2, 2, minutes)) return false;
    into = sign * (hours * 60 + minutes);
    return hours < 24 && minutes < 60;
  }

  // Its number, from 1.
  bool take_name(std::span<const std::string_view> names, spelling as, int& into) {
    into = 0;
    for (const auto name : names) {
      ++into;
      if (take_in_any_case(rest_, as == spelling::short_name ? name.substr(0, 3) : name)) return true;
    }
    return false;
  }

  std::string_view rest_;
  std::array<int, static_cast<size_t>(field::literal)> values_{1970, 1, 1}; // by field
  bool has_zone_ = false;
};

result<date_pattern> date_pattern::split(std::string_view format) {
  struct known_field {
    std::string_view name;
    field is;
    spelling as = spelling::digits;
  };
  // A name stands before those that it begins with.
  static constexpr known_field known[] = {{"YYYY", field::year},
                                          {"YY", field::year, spelling::two_digit_year},
                                          {"MM", field::month},
                                          {"Month", field::month, spelling::full_name},
                                          {"Mon", field::month, spelling::short_name},
                                          {"DD", field::day},
                                          {"Day", field::weekday, spelling::full_name},
                                          {"Dy", field::weekday, spelling::short_name},
                                          {"HH24", field::hour},
                                          {"HH12", field::hour, spelling::twelve_hours},
                                          {"HH", field::hour, spelling::twelve_hours},
                                          {"MI", field::minute},
                                          {"SS", field::second},
                                          {"MS", field::fraction},
                                          {"US", field::fraction},
                                          {"AM", field::meridiem},
                                          {"PM", field::meridiem},
                                          {"OF", field::offset}};
  date_pattern out;
  out.format_ = format;
  const auto add_literal = [&out](std::string_view text) {
    if (out.steps_.empty() || out.steps_.back().is != field::literal) out.steps_.emplace_back();
    for (auto& literal = out.steps_.back().literal; const char c : text)
      if (c != ' ' || !literal.ends_with(' ')) literal += c;
  };
  for (auto rest = format; !rest.empty();) {
    const auto* found =
        std::ranges::find_if(known, [&](auto& each) { return take_in_any_case(rest, each.name); });
    if (found != std::end(known)) {
      if (out.has(found->is))
        return bad_date_format(format, found->is == field::month
                                           ? "has two months (minutes are MI)"
                                           : "has " + std::string{found->name} + " twice");
      out.steps_.push_back({found->is, found->as});
      if (found->is <= field::day || found->is == field::weekday) out.date_end_ = out.steps_.size();
    } else if (const auto end = rest.find('"', 1); rest[0] == '"' && end != std::string_view::npos) {
      add_literal(rest.substr(1, end - 1));
      rest.remove_prefix(end + 1);
    } else if (const char c = lower_case(rest.substr(0, 1))[0];
               c == '%' || (c >= 'a' && c <= 'z' && c != 't')) {
      return bad_date_format(format, "has an unknown field at " + pessoa::quoted(rest, 10));
    } else {
      add_literal(rest.substr(0, 1));
      rest.remove_prefix(1);
    }
  }
  return out;
}

result<void> date_pattern::check_fields() const {
  if (!has(field::year) || !has(field::month)) return bad_date_format(format_, "needs a year and a month");
  for (const auto each : {field::hour, field::minute, field::second, field::fraction})
    if (has(each) && !has(static_cast<field>(static_cast<int>(each) - 1)))
      return bad_date_format(format_, "skips a unit between the month and its smallest one");
  if (has(field::offset) && !has(field::hour)) return bad_date_format(format_, "has an offset, but no hour");
  if (has(field::meridiem) != (std::ranges::count(steps_, spelling::twelve_hours, &step::as) > 0))
    return bad_date_format(format_, "needs either HH24, or HH12 with AM");
  return {};
}

result<date_pattern> date_pattern::parse(std::string_view format) {
  PESSOA_TRY(auto out, split(format));
  PESSOA_CHECK(out.check_fields());
  return out;
}

date_pattern date_pattern::fragment(std::string_view format) {
  auto out = split(format);
  PESSOA_ASSERT(static_cast<bool>(out), format);
  return std::move(*out);
}

bool date_pattern::has(field wanted) const { return std::ranges::count(steps_, wanted, &step::is) > 0; }

std::vector<date_pattern::field> date_pattern::numeric_fields() const {
  std::vector<field> out;
  for (const auto& each : steps_)
    if (each.is <= field::fraction && each.as < spelling::short_name) out.push_back(each.is);
  return out;
}

std::optional<calendar_time> date_pattern::read(std::string_view text) const {
  const auto field_at = [this](size_t i) { return i < steps_.size() ? steps_[i].is : field::literal; };
  const auto is_number_at = [&](size_t i) {
    return field_at(i) <= field::fraction && steps_[i].as < spelling::short_name;
  };
  reader in{text};
  for (size_t i = 0; i < steps_.size(); ++i) {
    if (i == date_end_ && i > 0 && in.is_at_end()) break;
    const auto& each = steps_[i];
    if (each.is != field::literal) {
      if (!in.take_field(each, is_number_at(i + 1) || (i > 0 && is_number_at(i - 1)))) return std::nullopt;
    } else if (!in.take_literal(each.literal)) {
      const auto next = field_at(i + 1);
      if (next == field::second || next == field::fraction)
        i += next == field::second && field_at(i + 3) == field::fraction ? 3 : 1;
      else if (each.literal != " " || (next != field::meridiem && next != field::offset))
        return std::nullopt;
    }
  }
  return in.is_at_end() ? in.time() : std::nullopt;
}

} // namespace pessoa::types
