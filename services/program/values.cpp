#include "services/program/values.hpp"

#include "schema/base/units.hpp"
#include "schema/topic_config.hpp"
#include "services/types/time_text.hpp"

#include <fmt/format.h>

#include <charconv>
#include <limits>

namespace pessoa::program {

namespace {

error bad(std::string_view text, std::string_view expected) {
  return {ec::invalid_argument, pessoa::quoted(text) + " is not " + std::string{expected}};
}

// `why` is an error of schema/base/units.hpp.
error bad(std::string_view text, const error& why) {
  return {why.code, pessoa::quoted(text) + " is " + why.message, why.reason};
}

timestamp from_micros(int64_t micros) { return timestamp{types::floor_div(micros, types::micros_per_ms)}; }

} // namespace

std::optional<timestamp> parse_rfc3339(std::string_view text) {
  const auto time = types::parse_calendar_time(text);
  if (!time || !time->has_zone) return std::nullopt;
  return from_micros(time->micros);
}

result<int64_t> parse_integer(std::string_view text, int64_t min, int64_t max, std::string_view what) {
  int64_t value = 0;
  auto parsed = std::from_chars(text.data(), text.data() + text.size(), value);
  bool whole = !text.empty() && parsed.ptr == text.data() + text.size();
  if (parsed.ec != std::errc{} || !whole || value < min || value > max) {
    auto high = max == std::numeric_limits<int64_t>::max() ? std::string{"2^63-1"} : std::to_string(max);
    return bad(text, fmt::format("{} (a whole number from {} to {})", what, min, high));
  }
  return value;
}

result<std::chrono::milliseconds> parse_duration(std::string_view text) {
  const auto count = parse_milliseconds(text, rounding::nearest);
  if (!count) return bad(text, count.error());
  const std::chrono::milliseconds span{*count};
  if (span > std::chrono::days{3660}) return bad(text, "a duration of at most 3660d");
  return span;
}

result<uint64_t> parse_amount(std::string_view text, std::string_view what) {
  const auto amount = parse_size(text, std::string{what} + " such as 500, 10k, 2M or 64KiB");
  if (!amount) return bad(text, amount.error());
  return static_cast<uint64_t>(*amount);
}

result<double> parse_rate(std::string_view text) {
  const auto rate = parse_per_second(text);
  if (!rate || *rate <= 0 || *rate > 1e9)
    return bad(text, "a rate of records per second above 0, such as 1000/s or 10k");
  return *rate;
}

result<timestamp> parse_time(std::string_view text, timestamp now) {
  auto refused = bad(
      text,
      "a time: RFC 3339 (2026-11-20T10:43:00Z), seconds or milliseconds since 1970, or -1h for an hour ago");
  if (text.starts_with('-')) {
    auto back = parse_duration(text.substr(1));
    if (!back) return refused;
    return timestamp{std::max<int64_t>(0, now.value() - back->count())};
  }
  if (const auto micros = types::parse_epoch_time(text)) return from_micros(*micros);
  if (const auto millis = parse_integer(text, 0, INT64_MAX, "")) return timestamp{*millis};
  if (const auto date = parse_rfc3339(text)) return *date;
  return refused;
}

result<std::pair<std::string, std::string>> parse_pair(std::string_view text, std::string_view what) {
  auto equals = text.find('=');
  if (equals == std::string_view::npos || equals == 0)
    return bad(text, std::string{what} + " of the form KEY=VALUE");
  return std::pair{std::string{text.substr(0, equals)}, std::string{text.substr(equals + 1)}};
}

std::string format_time(timestamp t) {
  namespace ch = std::chrono;
  ch::sys_time<ch::milliseconds> at{ch::milliseconds{t.value()}};
  auto day = ch::floor<ch::days>(at);
  ch::year_month_day date{day};
  ch::hh_mm_ss time{at - day};
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                     time.hours().count(), time.minutes().count(), time.seconds().count(),
                     time.subseconds().count());
}

std::string format_count(uint64_t count) {
  auto text = std::to_string(count);
  for (auto at = static_cast<int64_t>(text.size()) - 3; at > 0; at -= 3)
    text.insert(static_cast<size_t>(at), 1, ',');
  return text;
}

} // namespace pessoa::program
