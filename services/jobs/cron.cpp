#include "services/jobs/cron.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/text.hpp"
#include "services/types/time_text.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <map>
#include <ranges>
#include <sstream>

namespace pessoa::jobs {

namespace {

using types::micros_per_day, types::micros_per_minute, types::micros_per_second;

// In so many years from 1970 on, each date falls on each weekday.
constexpr int64_t calendar_cycle_days = int64_t{28} * 366;

struct field_rule {
  std::string_view name;
  int first = 0, last = 0;
  std::string_view words = {}; // of three letters each, from `first` on
};
constexpr field_rule second_rule{"second", 0, 59}, minute_rule{"minute", 0, 59}, hour_rule{"hour", 0, 23},
    day_rule{"day", 1, 31}, month_rule{"month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
    weekday_rule{"weekday", 0, 7, "sunmontuewedthufrisat"};

error invalid(std::string message) { return {ec::invalid_argument, std::move(message)}; }

std::optional<int> parse_whole(std::string_view text, int first, int last) {
  int number = 0;
  const auto [end, failure] = std::from_chars(text.begin(), text.end(), number);
  return failure == std::errc{} && end == text.end() && number >= first && number <= last
             ? std::optional{number}
             : std::nullopt;
}

result<int> parse_value(std::string_view text, const field_rule& rule) {
  if (const auto at = rule.words.find(text); text.size() == 3 && at != std::string_view::npos && at % 3 == 0)
    return rule.first + static_cast<int>(at / 3);
  if (const auto number = parse_whole(text, rule.first, rule.last)) return *number;
  return invalid(joined(pessoa::quoted(text), " is no ", rule.name, ": give ", rule.first, " to ", rule.last,
                        rule.words.empty() ? "" : joined(", or a name such as ", rule.words.substr(3, 3))));
}

// *, 5, 1-5, */10, 5/10 or 1-30/10
result<void> add_range(std::string_view text, const field_rule& rule, std::bitset<64>& to) {
  const auto slash = text.find('/');
  const bool has_step = slash != std::string_view::npos;
  const auto step = has_step ? parse_whole(text.substr(slash + 1), 1, rule.last + 1) : 1;
  if (!step)
    return invalid(joined("the step in ", pessoa::quoted(text), " must be 1 to ", rule.last + 1,
                          ", since it counts within its field"));
  const auto range = text.substr(0, slash);
  int first = rule.first, last = rule.last;
  if (const auto dash = range.find('-'); range != "*") {
    PESSOA_TRY(first, parse_value(range.substr(0, dash), rule));
    if (dash != std::string_view::npos) {
      PESSOA_TRY(last, parse_value(range.substr(dash + 1), rule));
    } else if (!has_step) {
      last = first;
    }
  }
  if (&rule == &weekday_rule && last == 0 && first > 0) last = 7; // sat-sun
  if (first > last)
    return invalid(
        joined(pessoa::quoted(text), " runs backwards: give two ranges, with a comma between them"));
  for (int each = first; each <= last; each += *step)
    to.set(static_cast<size_t>(each));
  return {};
}

result<std::bitset<64>> parse_field(const std::string& text, const field_rule& rule) {
  std::bitset<64> out;
  for (const auto& range : split_at(text, ','))
    PESSOA_CHECK(add_range(range, rule, out));
  return out;
}

std::vector<std::string> split_fields(std::string_view text) {
  static const std::map<std::string, std::string> words{{"@hourly", "0 * * * *"},   {"@daily", "0 0 * * *"},
                                                        {"@midnight", "0 0 * * *"}, {"@weekly", "0 0 * * 0"},
                                                        {"@monthly", "0 0 1 * *"},  {"@yearly", "0 0 1 1 *"},
                                                        {"@annually", "0 0 1 1 *"}};
  std::istringstream in{lower_case(text)};
  const auto fields = std::ranges::to<std::vector>(std::views::istream<std::string>(in));
  const auto word = fields.size() == 1 ? words.find(fields.front()) : words.end();
  return word == words.end() ? fields : split_fields(word->second);
}

} // namespace

result<cron_line> cron_line::parse(std::string_view text) {
  auto fields = split_fields(text);
  if (fields.size() == 5) fields.insert(fields.begin(), "0");
  if (fields.size() != 6)
    return invalid(
        R"(give minute, hour, day, month and weekday, such as "0 3 * * *", or a word such as @daily)");
  cron_line out;
  PESSOA_TRY(out.seconds_, parse_field(fields[0], second_rule));
  PESSOA_TRY(out.minutes_, parse_field(fields[1], minute_rule));
  PESSOA_TRY(out.hours_, parse_field(fields[2], hour_rule));
  PESSOA_TRY(out.days_, parse_field(fields[3], day_rule));
  PESSOA_TRY(out.months_, parse_field(fields[4], month_rule));
  PESSOA_TRY(out.weekdays_, parse_field(fields[5], weekday_rule));
  if (out.weekdays_[7]) out.weekdays_.set(0).reset(7);
  out.takes_either_day_ = !fields[3].starts_with('*') && !fields[5].starts_with('*');
  if (std::ranges::none_of(std::views::iota(int64_t{0}, calendar_cycle_days),
                           [&](int64_t day) { return out.has_day(day); }))
    return invalid("none of its months has such a day");
  return out;
}

std::string cron_line::canonical_text() const {
  std::string out = takes_either_day_ ? "or" : "and";
  for (const auto& each : {seconds_, minutes_, hours_, days_, months_, weekdays_})
    out += joined(' ', each.to_ullong());
  return out;
}

bool cron_line::has_day(int64_t day) const {
  const std::chrono::sys_days point{std::chrono::days{day}};
  const std::chrono::year_month_day date{point};
  const bool fits_day = days_[static_cast<unsigned>(date.day())],
             fits_weekday = weekdays_[std::chrono::weekday{point}.c_encoding()];
  return months_[static_cast<unsigned>(date.month())]
         && (takes_either_day_ ? fits_day || fits_weekday : fits_day && fits_weekday);
}

// No zone changes its clocks twice within three days.
void cron_line::add_times_of_day(int64_t day, const types::time_zone& zone, std::vector<int64_t>& to) const {
  if (!has_day(day)) return;
  const auto before = zone.offset_at((day - 1) * micros_per_day),
             later = zone.offset_at((day + 2) * micros_per_day);
  const bool has_all_hours = hours_.count() == 24;
  const auto add_minute = [&](int64_t begin) {
    for (size_t second = 0; second < 60; ++second)
      if (seconds_[second]) to.push_back(begin + static_cast<int64_t>(second) * micros_per_second);
  };
  for (size_t minute = 0; minute < size_t{24} * 60; ++minute) {
    if (!hours_[minute / 60] || !minutes_[minute % 60]) continue;
    const auto local = day * micros_per_day + static_cast<int64_t>(minute) * micros_per_minute;
    const bool is_before = before == later || zone.offset_at(local - before) == before;
    const bool is_later = before != later && zone.offset_at(local - later) == later;
    if (is_before || (!is_later && !has_all_hours)) add_minute(local - before);
    if (is_later && (!is_before || has_all_hours)) add_minute(local - later);
  }
}

// A change of the clocks can mingle the times of two neighbouring days.
std::vector<int64_t> cron_line::times_after(int64_t after, const types::time_zone& zone) const {
  std::vector<int64_t> out;
  const auto is_past = [after](int64_t time) { return time <= after; };
  auto day = types::floor_div(after + zone.offset_at(after), micros_per_day) - 1;
  for (; out.empty(); ++day) {
    add_times_of_day(day, zone, out);
    std::erase_if(out, is_past);
  }
  const auto last = std::ranges::max(out);
  add_times_of_day(day, zone, out);
  std::erase_if(out, [&](int64_t time) { return is_past(time) || time > last; });
  std::ranges::sort(out);
  out.erase(std::ranges::unique(out).begin(), out.end());
  return out;
}

} // namespace pessoa::jobs
