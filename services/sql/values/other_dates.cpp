#include "services/sql/values/other_dates.hpp"

#include "schema/base/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace pessoa::sql {

namespace {

constexpr size_t date_bytes_max = 80;
constexpr std::string_view date_digits = "0123456789", date_letters = "abcdefghijklmnopqrstuvwxyz";

std::string_view take_run(std::string_view& text, std::string_view any_of) {
  const auto run = text.substr(0, text.find_first_not_of(any_of));
  text.remove_prefix(run.size());
  return run;
}

// None unless it has one or two digits.
std::optional<int> small_number(std::string_view digits) {
  if (digits.empty() || digits.size() > 2 || digits.find_first_not_of(date_digits) != digits.npos)
    return std::nullopt;
  return digits.size() == 1 ? digits[0] - '0' : (digits[0] - '0') * 10 + (digits[1] - '0');
}

bool is_year(std::string_view word) {
  return word.size() == 4 && word.find_first_not_of(date_digits) == word.npos;
}

std::optional<int> named_month(std::string_view word) {
  for (size_t i = 0; i < std::size(month_names); ++i)
    if (const auto name = lower_case(month_names[i]); word == name || word == name.substr(0, 3))
      return static_cast<int>(i) + 1;
  return std::nullopt;
}

// Three numbers or words, the two gaps between them, and the rest. They borrow from the text.
struct date_words {
  explicit date_words(std::string_view lower_text) : rest(lower_text) {
    for (size_t i = 0; i < words.size(); ++i) {
      if (i > 0) gaps[i - 1] = take_run(rest, "-/., ");
      words[i] = take_run(rest, date_digits);
      if (words[i].empty()) words[i] = take_run(rest, date_letters);
    }
  }
  std::array<std::string_view, 3> words;
  std::array<std::string_view, 2> gaps;
  std::string_view rest;
};

std::optional<std::string> standard_date(const date_words& date) {
  const auto& [first, second, third] = date.words;
  const bool has_one_sign = date.gaps[0] == date.gaps[1] && date.gaps[0].size() == 1 && date.gaps[0] != ",";
  const bool has_spaces = date.gaps[0] == " " && (date.gaps[1] == " " || date.gaps[1] == ", ");
  std::optional<int> month, day;
  if (is_year(first) && has_one_sign) {
    month = small_number(second) ? small_number(second) : named_month(second);
    day = small_number(third);
  } else if (is_year(third) && (has_one_sign || has_spaces)) {
    month = named_month(first) ? named_month(first) : named_month(second);
    day = small_number(named_month(first) ? second : first);
  }
  if (!month || !day) return std::nullopt;
  return fmt::format("{}-{:02}-{:02}", is_year(first) ? first : third, *month, *day);
}

// With its zone, if it has one.
std::optional<std::string> standard_clock(std::string_view text) {
  auto hour = small_number(take_run(text, date_digits));
  if (!hour || !text.starts_with(':')) return std::nullopt;
  std::string smaller_units;
  while (text.starts_with(':')) {
    text.remove_prefix(1);
    const auto amount = small_number(take_run(text, date_digits));
    if (!amount) return std::nullopt;
    smaller_units += fmt::format(":{:02}", *amount);
  }
  smaller_units += take_run(text, ".0123456789");
  take_run(text, " ");
  if (text.starts_with("am") || text.starts_with("pm")) {
    if (*hour > 12) return std::nullopt;
    hour = *hour % 12 + (text.starts_with("pm") ? 12 : 0);
    text.remove_prefix(2);
  }
  take_run(text, " ");
  if (text == "utc") text = "z";
  if (!text.empty() && text.find_first_of("z+-") != 0) return std::nullopt;
  return fmt::format("{:02}{}{}", *hour, smaller_units, text);
}

// Empty unless the text is a clock's reading behind a gap.
std::string clock_pattern(std::string_view text) {
  const std::string gap{take_run(text, ", ")};
  const auto colons = std::ranges::count(take_run(text, ":0123456789"), ':');
  const bool has_halves = text.ends_with("am") || text.ends_with("pm");
  if (colons == 0) return {};
  return gap + (has_halves ? "HH12:MI" : "HH24:MI") + (colons > 1 ? ":SS" : "")
         + (text.starts_with('.') ? ".US" : "") + (has_halves ? " AM" : "")
         + (text.find_first_of("+-") != text.npos ? "TZH:TZM" : "");
}

} // namespace

std::optional<std::string> as_standard_time(std::string_view text) {
  if (text.size() > date_bytes_max) return std::nullopt;
  const auto lower = lower_case(text);
  date_words date{lower};
  auto day = standard_date(date);
  if (!day || date.rest.empty()) return day;
  const auto gap = take_run(date.rest, "t, ");
  const auto clock = gap == "t" || gap == " " || gap == ", " ? standard_clock(date.rest) : std::nullopt;
  return clock ? std::optional{*day + " " + *clock} : std::nullopt;
}

std::string advise_time_format(std::string_view text, bool wants_clock) {
  if (text.size() > date_bytes_max) return {};
  const auto lower = lower_case(text);
  const date_words date{lower};
  const auto &first = date.words[0], &second = date.words[1], &third = date.words[2];
  if (third.empty() || lower.find_first_of(date_digits) == lower.npos || standard_date(date)) return {};
  const auto clock = wants_clock ? clock_pattern(date.rest) : std::string{};
  const auto call = [&](std::string_view front, std::string_view middle) {
    return fmt::format("{}(x, '{}{}{}{}{}{}')", clock.empty() ? "to_date" : "to_timestamp", front,
                       date.gaps[0], middle, date.gaps[1], is_year(third) ? "YYYY" : "YY", clock);
  };
  const auto front = small_number(first), middle = small_number(second);
  if (!front || !middle || (!is_year(third) && !small_number(third)) || (*front > 12 && *middle > 12))
    return "read another format with to_date or to_timestamp, as in to_date(x, 'DD Mon YY')";
  if (*front > 12) return "read this format with " + call("DD", "MM");
  if (*middle > 12) return "read this format with " + call("MM", "DD");
  return "read this format with " + call("DD", "MM") + " if the day comes first, or with " + call("MM", "DD");
}

} // namespace pessoa::sql
