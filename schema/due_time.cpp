#include "schema/due_time.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>

namespace pessoa {

namespace {

// A smaller number is in seconds, or is a delay.
constexpr int64_t due_ms_min = 100'000'000'000;

bool is_ascii_digit(char c) { return c >= '0' && c <= '9'; }

// Removes the digits and one of the separators from the front of `rest`. -1: they are not there.
int take_time_field(std::string_view& rest, size_t digits, std::string_view separators = {}) {
  const auto size = digits + (separators.empty() ? 0 : 1);
  if (rest.size() < size || !std::ranges::all_of(rest.substr(0, digits), is_ascii_digit)) return -1;
  if (!separators.empty() && separators.find(rest[digits]) == std::string_view::npos) return -1;
  int out = 0;
  std::from_chars(rest.data(), rest.data() + digits, out);
  rest.remove_prefix(size);
  return out;
}

std::optional<std::chrono::milliseconds> take_time_fraction(std::string_view& rest) {
  if (!rest.starts_with('.')) return std::chrono::milliseconds{0};
  const auto digits = rest.substr(1, rest.find_first_not_of("0123456789", 1) - 1);
  if (digits.empty()) return std::nullopt;
  rest.remove_prefix(1 + digits.size());
  int64_t out = 0;
  for (size_t i = 0; i < 3; ++i)
    out = 10 * out + (i < digits.size() ? digits[i] - '0' : 0);
  return std::chrono::milliseconds{out
                                   + (digits.find_first_not_of('0', 3) != std::string_view::npos ? 1 : 0)};
}

std::optional<std::chrono::minutes> read_time_zone(std::string_view rest) {
  if (rest == "Z" || rest == "z") return std::chrono::minutes{0};
  if (!rest.starts_with('+') && !rest.starts_with('-')) return std::nullopt;
  const int sign = rest.front() == '-' ? -1 : 1;
  rest.remove_prefix(1);
  const auto hours = take_time_field(rest, 2, ":"), minutes = take_time_field(rest, 2);
  if (hours < 0 || hours > 23 || minutes < 0 || minutes > 59 || !rest.empty()) return std::nullopt;
  return std::chrono::minutes{sign * (60 * hours + minutes)};
}

std::optional<timestamp> parse_rfc3339_due(std::string_view rest) {
  namespace chrono = std::chrono;
  const auto year = take_time_field(rest, 4, "-"), month = take_time_field(rest, 2, "-");
  const auto day = take_time_field(rest, 2, "Tt "), hour = take_time_field(rest, 2, ":");
  const auto minute = take_time_field(rest, 2, ":"), second = take_time_field(rest, 2);
  if (std::min({year, month, day, hour, minute, second}) < 0 || hour > 23 || minute > 59 || second > 60)
    return std::nullopt;
  const auto date = chrono::year{year} / month / day;
  const auto fraction = take_time_fraction(rest);
  const auto zone = read_time_zone(rest);
  if (!date.ok() || !fraction || !zone) return std::nullopt;
  const auto time = chrono::sys_days{date}.time_since_epoch() + chrono::hours{hour} + chrono::minutes{minute}
                    + chrono::seconds{second} + *fraction - *zone;
  return timestamp{std::max<int64_t>(time.count(), 0)};
}

} // namespace

result<timestamp> parse_due_time(std::string_view text) {
  int64_t number = 0;
  const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (problem == std::errc{} && end == text.data() + text.size()) {
    if (number >= due_ms_min) return timestamp{number};
    return error{ec::invalid_record,
                 "is too small for milliseconds since 1970: give neither seconds nor a delay"};
  }
  if (const auto time = parse_rfc3339_due(text)) return *time;
  return error{
      ec::invalid_record,
      "is not a time: give milliseconds since 1970 as decimal text, or RFC 3339 (2027-03-01T09:00:00Z)"};
}

const header_view* find_due_header(const record_view& record) {
  const auto found = std::find_if(record.headers.rbegin(), record.headers.rend(),
                                  [](const header_view& header) { return header.key == due_header; });
  return found != record.headers.rend() ? &*found : nullptr;
}

timestamp due_time_of(const record_view& record) {
  const auto* header = find_due_header(record);
  return header != nullptr ? due_time_in(header->value) : no_timestamp;
}

timestamp due_time_in(std::optional<byte_view> header_value) {
  const auto time = parse_due_time(as_text(header_value.value_or(byte_view{})));
  return time ? *time : no_timestamp;
}

} // namespace pessoa
