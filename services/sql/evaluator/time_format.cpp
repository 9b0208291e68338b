#include "services/sql/evaluator/time_format.hpp"

#include "schema/base/text.hpp"
#include "schema/base/utf8.hpp"
#include "services/sql/parser/syntax.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

using time_unit_of = time_format::unit;

struct time_pattern {
  std::string_view name; // also matches in lower case
  time_unit_of of;
  size_t width = 0;
};

// All that PostgreSQL has, so that none is taken for literal text. The longest match counts.
const std::vector<time_pattern>& time_patterns() {
  using enum time_format::unit;
  // clang-format off
  static const std::vector<time_pattern> all{
      {"YYYY", year, 4}, {"YYY", year, 3}, {"YY", year, 2}, {"Y", year, 1}, {"Q", quarter, 1},
      {"MM", month, 2}, {"MONTH", month_name}, {"Month", month_name}, {"MON", month_name, 3}, {"Mon", month_name, 3},
      {"WW", week, 2}, {"W", week_of_month, 1}, {"DDD", day_of_year, 3}, {"DD", day, 2}, {"D", weekday, 1},
      {"DAY", weekday_name}, {"Day", weekday_name}, {"DY", weekday_name, 3}, {"Dy", weekday_name, 3},
      {"IYYY", iso_year, 4}, {"IYY", iso_year, 3}, {"IY", iso_year, 2}, {"I", iso_year, 1},
      {"IW", iso_week, 2}, {"IDDD", iso_day_of_year, 3}, {"ID", iso_weekday, 1},
      {"HH24", hour, 2}, {"HH12", hour_of_12, 2}, {"HH", hour_of_12, 2}, {"MI", minute, 2}, {"SS", second, 2},
      {"AM", half_of_day}, {"PM", half_of_day}, {"A.M.", half_of_day}, {"P.M.", half_of_day},
      {"SSSS", second_of_day, 1}, {"SSSSS", second_of_day, 1}, {"MS", fraction, 3}, {"US", fraction, 6},
      {"FF1", rounded_fraction, 1}, {"FF2", rounded_fraction, 2}, {"FF3", rounded_fraction, 3},
      {"FF4", rounded_fraction, 4}, {"FF5", rounded_fraction, 5}, {"FF6", rounded_fraction, 6},
      {"TZH", offset_hours, 2}, {"TZM", offset_minutes, 2}, {"OF", offset}, {"FX", exact_spacing},
      {"TZ", unsupported}, {"Y,YYY", unsupported}, {"CC", unsupported}, {"J", unsupported}, {"RM", unsupported},
      {"AD", unsupported}, {"BC", unsupported}, {"A.D.", unsupported}, {"B.C.", unsupported}};
  // clang-format on
  return all;
}

bool begins_with_word(std::string_view text, std::string_view word) {
  return text.starts_with(word) || text.starts_with(lower_case(word));
}

const time_pattern* find_time_pattern(std::string_view text) {
  const time_pattern* best = nullptr;
  for (const auto& each : time_patterns())
    if (begins_with_word(text, each.name) && (best == nullptr || each.name.size() > best->name.size()))
      best = &each;
  return best;
}

class time_format_parser {
public:
  time_format_parser(const std::string& text, size_t position, bool reads)
      : out_{text, {}}, rest_(text), position_(position), reads_(reads) {}

  time_format run() {
    while (!rest_.empty()) {
      refuse_strftime();
      if (begins_with_word(rest_, "TM")) refuse_pattern(rest_.substr(0, 2));
      const bool is_unpadded = begins_with_word(rest_, "FM");
      if (is_unpadded) take(2);
      if (const auto* pattern = find_time_pattern(rest_))
        add_pattern(*pattern, is_unpadded);
      else if (rest_.starts_with('"'))
        add_quoted();
      else if (!rest_.empty())
        add_character(rest_.starts_with("\\\""), false);
    }
    return std::move(out_);
  }

private:
  std::string take(size_t bytes) {
    std::string taken{rest_.substr(0, bytes)};
    rest_.remove_prefix(taken.size());
    return taken;
  }

  void add_pattern(const time_pattern& pattern, bool is_unpadded) {
    auto& added = out_.parts.emplace_back(
        time_format::part{pattern.of, take(pattern.name.size()), pattern.width, false, is_unpadded});
    if (pattern.of > (reads_ ? time_unit_of::offset_minutes : time_unit_of::iso_day_of_year))
      refuse_pattern(added.text);
    if (rest_.starts_with("SP")) refuse_pattern("SP");
    if (begins_with_word(rest_, "TH")) added.ordinal = take(2);
    if (added.ordinal == "TH" && rest_.starts_with('H') && find_time_pattern(rest_) == nullptr)
      throw refusal{position_, "TH in this format is the pattern of an ordinal number, as in 5TH",
                    "put the letter T in double quotes: 'YYYY-MM-DD\"T\"HH24:MI:SS'"};
  }

  void add_character(bool is_escaped, bool is_quoted) {
    if (is_escaped) take(1);
    out_.parts.push_back({.text = take(first_characters(rest_, 1).size()), .is_quoted = is_quoted});
  }

  void add_quoted() {
    for (take(1); !rest_.empty() && !rest_.starts_with('"');)
      add_character(rest_.starts_with('\\') && rest_.size() > 1, true);
    take(1);
  }

  void refuse_strftime() const {
    const auto is_letter = [this](size_t at) { return at < rest_.size() && rest_[at] >= 'A'; };
    if (rest_.starts_with('%') && rest_.find_first_of("YymdHMS") == 1 && !is_letter(2))
      throw refusal{position_, std::string{rest_.substr(0, 2)} + " is a pattern of strftime, not of SQL",
                    "write a format such as 'YYYY-MM-DD HH24:MI:SS'"};
  }

  [[noreturn]] void refuse_pattern(std::string_view name) const {
    throw refusal{position_,
                  "the pattern " + std::string{name} + " is not supported"
                      + (reads_ ? " in to_date and to_timestamp" : ""),
                  std::string{"use YYYY, MM, Mon, DD, Dy, HH24, HH12, AM, MI, SS, US, "}
                      + (reads_ ? "or TZH:TZM" : "IYYY, IW, Q or OF")
                      + ", and put other letters in double quotes"};
  }

  time_format out_;
  std::string_view rest_;
  size_t position_;
  bool reads_;
};

} // namespace

bool time_format::has(unit wanted) const { return std::ranges::count(parts, wanted, &part::of) > 0; }

time_format printing_format(const std::string& text, size_t position) {
  return time_format_parser{text, position, false}.run();
}

time_format reading_format(const std::string& text, size_t position) {
  using enum time_format::unit;
  auto out = time_format_parser{text, position, true}.run();
  if (!out.has(year))
    throw refusal{position, "the format " + describe(text) + " has no year",
                  "add YYYY; for a time of day alone, cast it with ::interval"};
  if (out.has(day_of_year) && (out.has(day) || out.has(month) || out.has(month_name)))
    throw refusal{position, "the pattern DDD is not supported beside a month or its day",
                  "write 'YYYY-DDD' or 'YYYY-MM-DD'"};
  return out;
}

} // namespace pessoa::sql
