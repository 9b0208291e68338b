#include "services/registry/protobuf/plain_types.hpp"

#include "services/registry/avro/logical_values.hpp"
#include "services/types/number_text.hpp"
#include "services/types/time_text.hpp"

#include <algorithm>
#include <chrono>

namespace pessoa::registry::protobuf {

namespace {

using field_type = pb::FieldDescriptor;

constexpr int64_t nanos_per_second = 1'000'000'000, seconds_per_day = 86'400;
constexpr int64_t scale_max = 900'000; // split_number() clamps larger exponents

bool has_fields(const pb::Descriptor& message, std::initializer_list<field_type::Type> types) {
  if (message.field_count() != std::ssize(types)) return false;
  int number = 0;
  return std::all_of(types.begin(), types.end(), [&](field_type::Type type) {
    const auto& field = *message.field(number++);
    return field.number() == number && field.type() == type && !field.is_repeated() && !field.has_presence();
  });
}

bool is_within(int64_t number, int64_t min, int64_t max) { return number >= min && number <= max; }

// Requires: 0 <= nanos < nanos_per_second.
std::string fraction_text(int64_t nanos) {
  if (nanos == 0) return "";
  auto text = std::to_string(nanos_per_second + nanos);
  text.front() = '.';
  return text.erase(text.find_last_not_of('0') + 1);
}

std::string seconds_text(int64_t seconds, int64_t nanos) {
  const auto total = __int128_t{seconds} * nanos_per_second + nanos, size = total < 0 ? -total : total;
  return (total < 0 ? "-" : "") + std::to_string(static_cast<uint64_t>(size / nanos_per_second))
         + fraction_text(static_cast<int64_t>(size % nanos_per_second));
}

// 2026-01-05T10:00:05.25
std::string calendar_text(int64_t seconds, int64_t nanos) {
  auto text = types::format_rfc3339(seconds * types::micros_per_second);
  text.pop_back();
  return text + fraction_text(nanos);
}

std::optional<std::string> date_text(int64_t year, int64_t month, int64_t day) {
  if (!is_within(year, 1, 9999) || !is_within(month, 1, 12) || !is_within(day, 1, 31)) return std::nullopt;
  const auto date =
      std::chrono::year{static_cast<int>(year)} / static_cast<int>(month) / static_cast<int>(day);
  if (!date.ok()) return std::nullopt;
  return calendar_text(std::chrono::sys_days{date}.time_since_epoch().count() * seconds_per_day, 0)
      .substr(0, 10);
}

std::optional<plain_fields> parse_decimal(std::string_view text) {
  avro::type any_scale;
  any_scale.logical = avro::logical_kind::big_decimal;
  const auto number = avro::parse_decimal(text, any_scale);
  if (!number) return std::nullopt;
  return plain_fields{{0, 0, number->scale}, number->unscaled};
}

// A timestamp's nanoseconds count forward, and a duration's have the sign of its seconds.
std::optional<plain_fields> parse_seconds(std::string_view text, bool nanos_count_forward) {
  const auto total = parse_scaled(text, 9);
  if (!total) return std::nullopt;
  const int borrowed = nanos_count_forward && *total % nanos_per_second < 0 ? 1 : 0;
  const auto seconds = *total / nanos_per_second - borrowed;
  if (seconds < INT64_MIN || seconds > INT64_MAX) return std::nullopt;
  return plain_fields{
      {static_cast<int64_t>(seconds), static_cast<int64_t>(*total - seconds * nanos_per_second)}};
}

// The common parser cuts the fraction behind microseconds, so that is read here.
std::optional<plain_fields> parse_instant(std::string_view text, bool needs_zone) {
  const auto time = types::parse_calendar_time(text);
  // SQL writes dates and times of day with a Z too.
  if (!time || (needs_zone ? !time->has_zone : time->has_zone && !text.ends_with('Z'))) return std::nullopt;
  plain_fields fields{{types::floor_div(time->micros, types::micros_per_second)}};
  if (const auto point = text.find_first_of(".,"); point != std::string_view::npos) {
    const auto digits = text.substr(point + 1, text.find_first_not_of("0123456789", point + 1) - point - 1);
    const auto nanos = parse_scaled(std::string{"0."}.append(digits), 9);
    if (!nanos) return std::nullopt;
    fields.numbers[1] = static_cast<int64_t>(*nanos);
  }
  return fields;
}

std::optional<plain_fields> parse_date(std::string_view text) {
  const auto time = parse_instant(text, false);
  if (!time || time->numbers[0] % seconds_per_day != 0 || time->numbers[1] != 0) return std::nullopt;
  const std::chrono::year_month_day date{
      std::chrono::sys_days{std::chrono::days{time->numbers[0] / seconds_per_day}}};
  return plain_fields{{static_cast<int>(date.year()), static_cast<unsigned>(date.month()),
                       static_cast<unsigned>(date.day())}};
}

std::optional<plain_fields> parse_time_of_day(std::string_view text) {
  const auto time = parse_instant(std::string{"1970-01-01T"}.append(text), false);
  if (!time || time->numbers[0] >= seconds_per_day) return std::nullopt;
  const auto seconds = time->numbers[0];
  return plain_fields{{seconds / 3600, seconds / 60 % 60, seconds % 60, time->numbers[1]}};
}

} // namespace

plain_types::plain_types(const pb::DescriptorPool& pool) {
  const auto add = [&](const char* name, plain_type type, std::initializer_list<field_type::Type> fields) {
    const auto* message = pool.FindMessageTypeByName(name);
    if (message != nullptr && has_fields(*message, fields)) types_[message] = type;
  };
  constexpr auto int32 = field_type::TYPE_INT32, int64 = field_type::TYPE_INT64;
  add("google.protobuf.Timestamp", plain_type::timestamp, {int64, int32});
  add("google.protobuf.Duration", plain_type::duration, {int64, int32});
  add("google.type.Date", plain_type::date, {int32, int32, int32});
  add("google.type.TimeOfDay", plain_type::time_of_day, {int32, int32, int32, int32});
  add("confluent.type.Decimal", plain_type::decimal,
      {field_type::TYPE_BYTES, field_type::TYPE_UINT32, int32});
  // These two files are always the library's.
  if (const auto* file = pool.FindFileByName("google/protobuf/wrappers.proto"))
    for (int i = 0; i < file->message_type_count(); ++i)
      types_[file->message_type(i)] = plain_type::wrapper;
  if (const auto* file = pool.FindFileByName("google/protobuf/struct.proto"))
    for (int i = 0; i < file->message_type_count(); ++i)
      types_[file->message_type(i)] =
          file->message_type(i)->name() == "Value" ? plain_type::any_value : plain_type::collection;
}

bool append_plain(plain_type type, const plain_fields& fields, std::string& json) {
  const auto [first, second, third, fourth] = fields.numbers;
  std::optional<std::string> text;
  if (type == plain_type::timestamp && is_within(second, 0, nanos_per_second - 1)) {
    if (!is_within(first, types::time_micros_min / types::micros_per_second,
                   types::time_micros_max / types::micros_per_second)) {
      json += seconds_text(first, second);
      return true;
    }
    text = calendar_text(first, second) + "Z";
  } else if (type == plain_type::duration) {
    if (is_within(second, first > 0 ? 0 : 1 - nanos_per_second, first < 0 ? 0 : nanos_per_second - 1))
      text = seconds_text(first, second) + "s";
  } else if (type == plain_type::date) {
    text = date_text(first, second, third);
  } else if (type == plain_type::time_of_day) {
    if (is_within(first, 0, 23) && is_within(second, 0, 59) && is_within(third, 0, 59)
        && is_within(fourth, 0, nanos_per_second - 1))
      text = calendar_text(first * 3600 + second * 60 + third, fourth).substr(11);
  } else if (type == plain_type::decimal && std::abs(third) <= scale_max) {
    if (const auto digits = avro::format_decimal(fields.bytes, static_cast<int32_t>(third))) text = *digits;
  }
  if (text) json.append("\"").append(*text).append("\"");
  return text.has_value();
}

std::optional<plain_fields> parse_plain(plain_type type, std::string_view text) {
  switch (type) {
  case plain_type::timestamp:
    return types::split_number(text) ? parse_seconds(text, true) : parse_instant(text, true);
  case plain_type::duration:
    return parse_seconds(text.substr(0, text.size() - (text.ends_with('s') ? 1 : 0)), false);
  case plain_type::date:
    return parse_date(text);
  case plain_type::time_of_day:
    return parse_time_of_day(text);
  case plain_type::decimal:
    return parse_decimal(text);
  default:
    return std::nullopt;
  }
}

std::string_view describe(plain_type type) {
  switch (type) {
  case plain_type::timestamp:
    return R"(a time such as "2026-01-05T10:00:05.25Z")";
  case plain_type::duration:
    return R"(a duration such as "1.5s")";
  case plain_type::date:
    return R"(a date such as "2026-01-05")";
  case plain_type::time_of_day:
    return R"(a time of day such as "10:00:05.25")";
  case plain_type::decimal:
    return R"(a decimal such as "12.50")";
  default:
    return "an object";
  }
}

std::optional<__int128_t> parse_scaled(std::string_view number, int shift) {
  const auto parts = types::split_number(number);
  if (!parts) return std::nullopt;
  constexpr __int128_t limit = __int128_t{1'000'000'000'000'000} * 1'000'000'000'000'000;
  int64_t whole_digits = std::ssize(parts->whole) + parts->exponent + shift;
  __int128_t value = 0;
  for (const auto digits : {parts->whole, parts->fraction})
    for (const char digit : digits) {
      if (whole_digits-- > 0)
        value = value * 10 + (digit - '0');
      else if (digit != '0')
        return std::nullopt;
      if (value >= limit) return std::nullopt;
    }
  for (; whole_digits > 0 && value != 0 && value < limit; --whole_digits)
    value *= 10;
  if (value >= limit) return std::nullopt;
  return parts->negative ? -value : value;
}

} // namespace pessoa::registry::protobuf
