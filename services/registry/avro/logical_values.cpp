#include "services/registry/avro/logical_values.hpp"

#include "schema/base/crypto.hpp"
#include "services/registry/avro/wording.hpp"
#include "services/types/number_text.hpp"
#include "services/types/time_text.hpp"

#include <algorithm>
#include <charconv>

namespace pessoa::registry::avro {

namespace {

constexpr std::array<int64_t, 10> powers_of_ten{1,       10,        100,        1000,        10'000,
                                                100'000, 1'000'000, 10'000'000, 100'000'000, 1'000'000'000};
constexpr int32_t exponent_clamp = 1'000'000; // of split_number()
constexpr int64_t seconds_per_day = 86'400;
constexpr std::array<size_t, 4> uuid_dashes{8, 13, 18, 23};

error bad(std::string_view text, const std::string& reason) {
  return {ec::invalid_record, in_quotes(text) + " " + reason};
}

std::string padded(uint64_t number, size_t width) {
  const auto digits = std::to_string(number);
  return std::string(width - digits.size(), '0') + digits;
}

int64_t written_scale(const types::number_text& number) {
  return std::ssize(number.fraction) - number.exponent;
}

// The digits of number * 10^scale without leading zeros; a number with more than `digits_max` gets one too many.
// None if it is not whole.
std::optional<std::string> scaled_digits(const types::number_text& number, int64_t scale,
                                         int64_t digits_max) {
  auto digits = std::string{number.whole}.append(number.fraction);
  digits.erase(0, digits.find_first_not_of('0'));
  if (digits.empty()) return digits;
  const auto size = std::ssize(digits) + scale - written_scale(number);
  if (size <= static_cast<int64_t>(digits.find_last_not_of('0'))) return std::nullopt;
  digits.resize(static_cast<size_t>(std::min(size, digits_max + 1)), '0');
  return digits;
}

// Removes the fraction of the seconds from a time, and returns its digits.
std::string take_fraction(std::string& time) {
  constexpr size_t point = std::string_view{"2026-01-05T10:00:05"}.size();
  if (time.size() <= point || time[point - 3] != ':' || (time[point] != '.' && time[point] != ',')) return {};
  auto digits = time.substr(point + 1, time.find_first_not_of("0123456789", point + 1) - point - 1);
  if (!digits.empty()) time.erase(point, digits.size() + 1);
  return digits;
}

std::string time_example(logical_kind of) {
  if (of == logical_kind::date) return "a date such as 2026-01-05";
  if (of == logical_kind::time) return "a time of day such as 10:00:05.25";
  if (of == logical_kind::instant) return "a time with a zone, such as 2026-01-05T10:00:05Z";
  return "a time without a zone, such as 2026-01-05T10:00:05";
}

} // namespace

result<decimal> parse_decimal(std::string_view text, const type& as) {
  const auto number = types::split_number(text);
  if (!number) return bad(text, "is not a decimal such as 12.50");
  const bool is_big = as.logical == logical_kind::big_decimal;
  const auto scale = is_big ? written_scale(*number) : as.scale;
  if (std::abs(number->exponent) >= exponent_clamp || scale > INT32_MAX)
    return bad(text, "has too large an exponent");
  const auto precision = is_big ? decimal_digits_max : std::min(as.precision, decimal_digits_max);
  const auto digits = scaled_digits(*number, scale, precision);
  if (!digits)
    return bad(text, "has more than " + std::to_string(scale) + " digits behind the point: round it first");
  if (std::ssize(*digits) > precision)
    return bad(text, "does not fit " + std::to_string(precision) + " digits with a scale of "
                         + std::to_string(scale));
  return decimal{types::to_twos_complement(*digits, number->negative), static_cast<int32_t>(scale)};
}

result<int64_t> parse_whole_number(std::string_view text) {
  int64_t value = 0;
  const auto read = [&value](std::string_view digits) {
    const auto [end, failure] = std::from_chars(digits.begin(), digits.end(), value);
    return failure == std::errc{} && end == digits.end();
  };
  if (read(text)) return value;
  const auto number = types::split_number(text);
  const auto digits = number ? scaled_digits(*number, 0, 19) : std::nullopt;
  if (!digits) return bad(text, "is not a whole number");
  if (!read((number->negative ? "-0" : "0") + *digits)) return bad(text, "is out of range for 64 bits");
  return value;
}

std::optional<std::string> format_time(int64_t count, const type& as) {
  const auto per_second = powers_of_ten.at(static_cast<size_t>(as.scale));
  const auto seconds =
      as.logical == logical_kind::date ? count * seconds_per_day : types::floor_div(count, per_second);
  if (seconds < types::time_micros_min / types::micros_per_second
      || seconds > types::time_micros_max / types::micros_per_second)
    return std::nullopt;
  if (as.logical == logical_kind::time && (seconds < 0 || seconds >= seconds_per_day)) return std::nullopt;
  auto text = types::format_rfc3339(seconds * types::micros_per_second);
  if (as.logical == logical_kind::date) return text.erase(text.find('T'));
  if (as.logical == logical_kind::time) text.erase(0, text.find('T') + 1);
  text.pop_back();
  if (const auto fraction = (count % per_second + per_second) % per_second; fraction != 0) {
    text += "." + padded(static_cast<uint64_t>(fraction), static_cast<size_t>(as.scale));
    text.erase(text.find_last_not_of('0') + 1);
  }
  if (as.logical == logical_kind::instant) text += 'Z';
  return text;
}

result<int64_t> parse_time(std::string_view text, const type& as) {
  auto whole = (as.logical == logical_kind::time ? "1970-01-01T" : "") + std::string{text};
  const auto fraction = take_fraction(whole);
  const auto time =
      whole.find_first_of(".,") == std::string::npos ? types::parse_calendar_time(whole) : std::nullopt;
  // SQL has only instants, and writes them with a Z. Leaving that out changes no digit.
  const bool zone_fits =
      time
      && (as.logical == logical_kind::instant ? time->has_zone : !time->has_zone || whole.ends_with('Z'));
  if (!zone_fits || (as.logical == logical_kind::time && time->micros >= types::micros_per_day))
    return bad(text, "is not " + time_example(as.logical));
  const auto units = scaled_digits({.fraction = fraction}, as.scale, as.scale);
  if (as.logical == logical_kind::date) {
    if (!units || time->micros % types::micros_per_day != 0)
      return bad(text, "is not " + time_example(as.logical));
    return time->micros / types::micros_per_day;
  }
  if (!units)
    return bad(text,
               "has more than " + std::to_string(as.scale) + " digits behind the point: round it first");
  const auto count =
      __int128_t{time->micros / types::micros_per_second} * powers_of_ten.at(static_cast<size_t>(as.scale))
      + std::stoll("0" + *units);
  if (count < INT64_MIN || count > INT64_MAX) return bad(text, "is out of range for nanoseconds in 64 bits");
  return static_cast<int64_t>(count);
}

std::string format_uuid(std::string_view bytes) {
  auto text = to_hex(bytes);
  for (const auto at : uuid_dashes)
    text.insert(at, 1, '-');
  return text;
}

result<std::string> parse_uuid(std::string_view text) {
  std::string bytes;
  for (size_t at = 0; text.size() == 36 && at < text.size(); at += 2) {
    if (std::ranges::count(uuid_dashes, at) != 0 && text[at++] != '-') break;
    uint8_t byte = 0;
    if (const auto pair = text.substr(at, 2);
        std::from_chars(pair.begin(), pair.end(), byte, 16).ptr != pair.end())
      break;
    bytes += static_cast<char>(byte);
  }
  if (bytes.size() != 16) return bad(text, "is not a UUID such as 123e4567-e89b-12d3-a456-426614174000");
  return bytes;
}

} // namespace pessoa::registry::avro
