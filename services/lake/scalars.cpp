#include "services/lake/scalars.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/json_string.hpp"
#include "schema/ids.hpp"
#include "services/registry/formats/json_text.hpp"
#include "services/types/number_text.hpp"
#include "services/types/time_text.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <limits>

namespace pessoa::lake {

namespace {

// The digits without zeros at either end, and the power of ten of the last.
struct significand {
  std::string digits;
  int32_t exponent = 0;

  explicit significand(const types::number_text& number) : digits(number.whole), exponent(number.exponent) {
    digits += number.fraction;
    exponent -= static_cast<int32_t>(number.fraction.size());
    for (; !digits.empty() && digits.back() == '0'; digits.pop_back())
      ++exponent;
    digits.erase(0, digits.find_first_not_of('0'));
    if (digits.empty()) exponent = 0;
  }
  friend bool operator==(const significand&, const significand&) = default;
};

// A code such as "007" is no number.
std::optional<types::number_text> number_in(const json_value& value) {
  if (value.is != json_kind::number && value.is != json_kind::string) return std::nullopt;
  auto number = types::split_number(value.text);
  if (!number || value.is == json_kind::number) return number;
  const auto mantissa =
      types::split_number(std::string_view{value.text}.substr(0, value.text.find_first_of("eE")));
  return mantissa && mantissa->is_plain ? number : std::nullopt;
}

std::optional<__int128_t> units_in(const json_value& value, int32_t precision, int32_t scale) {
  const auto number = number_in(value);
  if (!number) return std::nullopt;
  const significand exact{*number};
  if (exact.digits.empty()) return 0;
  const auto zeros = exact.exponent + scale;
  if (zeros < 0 || std::ssize(exact.digits) + zeros > precision) return std::nullopt;
  __int128_t units = 0;
  for (const char digit : exact.digits)
    units = units * 10 + (digit - '0');
  for (int32_t i = 0; i < zeros; ++i)
    units *= 10;
  return number->negative ? -units : units;
}

// A small quotient has more decimals than any column. Without the further ones it is still of use in a sum.
fit read_decimal(const field& of, const json_value& value, cell& into) {
  auto units = units_in(value, of.precision, of.scale);
  const bool is_exact = units.has_value();
  if (const auto number = number_in(value);
      !units && number && of.scale == quotient_scale && number->is_plain)
    units = units_in({.is = json_kind::number,
                      .text = value.text.substr(0, std::min(value.text.find('.'), value.text.size()) + 1
                                                       + quotient_scale)},
                     of.precision, of.scale);
  if (!units) return fit::none;
  into.is_null = false;
  into.integer = *units;
  return is_exact ? fit::exact : fit::rounded;
}

template <class Integer>
std::optional<__int128_t> integer_in(const json_value& value) {
  if (value.is == json_kind::number) { // most are plain digits
    const auto* end = value.text.data() + value.text.size();
    Integer plain = 0;
    if (const auto read = std::from_chars(value.text.data(), end, plain);
        read.ec == std::errc{} && read.ptr == end)
      return plain;
  }
  const auto units = units_in(value, precision_max, 0);
  const bool fits =
      units && *units >= std::numeric_limits<Integer>::min() && *units <= std::numeric_limits<Integer>::max();
  return fits ? units : std::nullopt;
}

// It fits if the nearest binary number gives the same digits back.
template <class Real>
std::optional<double> real_in(const json_value& value) {
  if (value.text == "NaN") return std::numeric_limits<double>::quiet_NaN();
  if (value.text == "Infinity") return HUGE_VAL;
  if (value.text == "-Infinity") return -HUGE_VAL;
  const auto number = number_in(value);
  Real real = 0;
  if (!number
      || std::from_chars(value.text.data(), value.text.data() + value.text.size(), real).ec != std::errc{})
    return std::nullopt;
  const significand given{*number};
  const auto count = static_cast<int>(given.digits.size());
  if (count == 0 || (count <= std::numeric_limits<Real>::digits10 && std::isnormal(real))) return real;
  char text[128];
  const auto gives_back = [&](std::to_chars_result end) {
    return end.ec == std::errc{} && significand{*types::split_number({text, end.ptr})} == given;
  };
  if (gives_back(std::to_chars(text, std::end(text), real, std::chars_format::scientific))
      || gives_back(std::to_chars(text, std::end(text), real, std::chars_format::scientific, count - 1)))
    return real;
  return std::nullopt;
}

constexpr std::array<size_t, 4> uuid_dashes{8, 13, 18, 23};

std::optional<std::string> uuid_in(std::string_view text) {
  const auto raw = text.size() == 36 ? parse_uuid(text) : std::nullopt;
  return raw ? std::optional{std::string(raw->begin(), raw->end())} : std::nullopt;
}

fit read_time(const field& of, const std::string& text, cell& into) {
  constexpr size_t date_size = 10, micro_digits = 6;
  const auto time = types::parse_calendar_time(text);
  if (!time || time->has_zone != (of.kind == type_kind::instant)
      || (text.size() == date_size) != (of.kind == type_kind::date))
    return fit::none;
  into.set_integer(of.kind == type_kind::date ? time->micros / types::micros_per_day : time->micros);
  const auto point = text.find('.');
  if (point == std::string::npos) return fit::exact;
  const auto fraction =
      std::string_view{text}.substr(point + 1, text.find_first_not_of("0123456789", point + 1) - point - 1);
  return fraction.find_first_not_of('0', micro_digits) == std::string_view::npos ? fit::exact : fit::rounded;
}

std::string decimal_text(__int128_t units, int32_t scale) {
  std::string digits;
  for (auto rest = units < 0 ? -units : units; rest > 0 || std::ssize(digits) <= scale; rest /= 10)
    digits.insert(digits.begin(), static_cast<char>('0' + static_cast<int>(rest % 10)));
  if (scale > 0) digits.insert(digits.end() - scale, '.');
  return (units < 0 ? "-" : "") + digits;
}

// The zeros that fill a scale of the sink's own choice were in no record.
std::string number_text_of(const field& of, __int128_t units) {
  auto scale = of.scale;
  if (of.precision == precision_max && (scale == inferred_scale || scale == quotient_scale))
    for (; scale > 0 && units % 10 == 0; --scale)
      units /= 10;
  return decimal_text(units, scale);
}

template <class Real>
json_value real_to_json(Real real) {
  std::string text;
  pessoa::registry::append_json_number(text, real);
  if (std::isfinite(real)) return {.is = json_kind::number, .text = std::move(text)};
  return {.is = json_kind::string, .text = text.substr(1, text.size() - 2)};
}

} // namespace

fit read_scalar(const field& of, const json_value& value, cell& into) {
  const auto take = [&into]<class Value>(const std::optional<Value>& found) {
    if (!found) return fit::none;
    into.is_null = false;
    if constexpr (std::is_same_v<Value, std::string>)
      into.text = *found;
    else if constexpr (std::is_same_v<Value, double>)
      into.real = *found;
    else
      into.integer = *found;
    return fit::exact;
  };
  if (of.is_json) {
    into.set_text({});
    append_json(into.text, value);
    return fit::exact;
  }
  if (value.is == json_kind::array || value.is == json_kind::object) return fit::none;
  switch (of.kind) {
  case type_kind::boolean:
    return value.text == "true" || value.text == "false" ? take(std::optional{value.text == "true"})
                                                         : fit::none;
  case type_kind::int32:
    return take(integer_in<int32_t>(value));
  case type_kind::int64:
    return take(integer_in<int64_t>(value));
  case type_kind::decimal:
    return read_decimal(of, value, into);
  case type_kind::float32:
    return take(real_in<float>(value));
  case type_kind::float64:
    return take(real_in<double>(value));
  case type_kind::string:
    into.set_text(value.text);
    return fit::exact;
  case type_kind::uuid:
    return take(uuid_in(value.text));
  case type_kind::binary:
    if (value.is != json_kind::string) return fit::none;
    return take(value.text.starts_with("\\x") ? parse_hex(std::string_view{value.text}.substr(2))
                                              : parse_base64(value.text));
  default:
    return read_time(of, value.text, into);
  }
}

json_value scalar_to_json(const field& of, const cell& value) {
  const auto string = [](std::string text) {
    return json_value{.is = json_kind::string, .text = std::move(text)};
  };
  const auto number = static_cast<int64_t>(value.integer);
  switch (of.kind) {
  case type_kind::boolean:
    return {.is = json_kind::boolean, .text = number != 0 ? "true" : "false"};
  case type_kind::int32:
  case type_kind::int64:
  case type_kind::decimal:
    return {.is = json_kind::number, .text = number_text_of(of, value.integer)};
  case type_kind::float32:
    return real_to_json(static_cast<float>(value.real));
  case type_kind::float64:
    return real_to_json(value.real);
  case type_kind::date:
    return string(types::format_rfc3339(number * types::micros_per_day).substr(0, 10));
  case type_kind::timestamp:
  case type_kind::instant: {
    auto text = types::format_rfc3339(number);
    if (of.kind == type_kind::timestamp) text.pop_back();
    return string(std::move(text));
  }
  case type_kind::uuid: {
    auto text = to_hex(value.text);
    for (const auto at : uuid_dashes)
      text.insert(std::min(at, text.size()), 1, '-');
    return string(std::move(text));
  }
  case type_kind::binary:
    return string(to_base64(value.text));
  default:
    if (of.is_json)
      if (auto parsed = pessoa::registry::parse_json_value(value.text)) return std::move(*parsed);
    return string(value.text);
  }
}

void append_json(std::string& out, const json_value& value) {
  if (value.is == json_kind::string) return append_json_string(out, value.text);
  if (value.is != json_kind::array && value.is != json_kind::object) {
    out += value.is == json_kind::null ? "null" : value.text;
    return;
  }
  const bool is_object = value.is == json_kind::object;
  out += is_object ? '{' : '[';
  for (const auto& child : value.children) {
    if (&child != value.children.data()) out += ',';
    if (is_object) append_json_string(out, child.name);
    if (is_object) out += ':';
    append_json(out, child);
  }
  out += is_object ? '}' : ']';
}

} // namespace pessoa::lake
