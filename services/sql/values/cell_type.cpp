#include "services/sql/values/cell_type.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/text.hpp"
#include "services/sql/values/calendar.hpp"
#include "services/sql/values/comparison.hpp"
#include "services/sql/values/other_dates.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace pessoa::sql {

namespace {

constexpr std::string_view small_hex_digits = "0123456789abcdef", hex_prefix = "\\x";

// compare() puts booleans before all numbers, times and intervals, and text after them.
std::optional<value> read_infinity(std::string_view text, std::string_view word) {
  if (text == word) return value{std::string{"Infinity"}};
  return text.starts_with('-') && text.substr(1) == word ? std::optional<value>{false} : std::nullopt;
}

std::optional<value> read_special_number(std::string_view text) {
  return text == "NaN" ? std::optional<value>{std::string{text}} : read_infinity(text, "Infinity");
}

// A string such as "007" is a code.
std::optional<types::number_text> split_cell(const value& cell) {
  const auto* text = text_in(cell);
  const auto number = text != nullptr ? types::split_number(*text) : std::nullopt;
  return number && (number->is_plain || std::holds_alternative<json_number>(cell)) ? number : std::nullopt;
}

std::optional<value> read_digits(const types::number_text& number) {
  const auto digits = std::ssize(number.whole) + std::ssize(number.fraction) + std::abs(number.exponent);
  return digits <= decimal::digits_max ? std::optional<value>{decimal{number}} : std::nullopt;
}

std::optional<value> read_number(const value& cell) {
  if (const auto* number = std::get_if<decimal>(&cell))
    return number->is_finite() ? cell : read_special_number(number->to_string());
  if (const auto* whole = std::get_if<int64_t>(&cell)) return decimal{*whole};
  if (const auto number = split_cell(cell)) return read_digits(*number);
  const auto* text = text_in(cell);
  return text != nullptr ? read_special_number(*text) : std::nullopt;
}

std::optional<value> read_number_constant(const std::string& text) {
  if (const auto number = types::split_number(text)) return read_digits(*number);
  const auto special = decimal::parse_special(text);
  return special ? read_number(*special) : std::nullopt;
}

// A time beyond 64 bits is text, which sorts behind the others, and before infinity.
value key_of_time(wide_time time) {
  if (time.days() <= time_days_max) return time_value{static_cast<int64_t>(time.micros)};
  return fmt::format("{:024}", time.micros);
}

std::optional<value> read_interval(std::string_view text) {
  const auto span = types::parse_interval(text);
  return span ? std::optional<value>{*span} : read_infinity(text, "infinity");
}

std::optional<value> read_clock(std::string_view text) {
  const auto span =
      text.find_first_not_of("0123456789:.") == text.npos ? types::parse_interval(text) : std::nullopt;
  return span && span->micros <= types::micros_per_day ? std::optional<value>{*span} : std::nullopt;
}

std::optional<value> read_uuid(std::string_view text) {
  constexpr size_t digits = 32;
  auto out = lower_case(text);
  std::erase_if(out, [](char c) { return c == '-' || c == '{' || c == '}'; });
  if (out.size() != digits || out.find_first_not_of(small_hex_digits) != out.npos) return std::nullopt;
  for (const size_t at : {8U, 13U, 18U, 23U})
    out.insert(at, 1, '-');
  return out;
}

// In hexadecimal, which sorts as the bytes do.
std::optional<value> read_bytes(std::string_view text, bool is_hex) {
  if (!is_hex) {
    const auto bytes = parse_base64(text);
    return bytes ? std::optional<value>{std::string{hex_prefix} + to_hex(*bytes)} : std::nullopt;
  }
  auto out = lower_case(text);
  if (!out.starts_with(hex_prefix) || out.size() % 2 != 0
      || out.find_first_not_of(small_hex_digits, hex_prefix.size()) != out.npos)
    return std::nullopt;
  return out;
}

const std::string* string_in(const value& cell) {
  return std::holds_alternative<std::string>(cell) || std::holds_alternative<respelt_text>(cell)
             ? text_in(cell)
             : nullptr;
}

bool fits_calendar(const std::string& text, const types::data_type& type) {
  const auto time = parse_any_year(text);
  if (!time) return read_infinity(text, "infinity").has_value();
  if (type.kind == types::data_kind::date) return text.find(':') == text.npos;
  return time->has_zone == type.has_zone;
}

bool fits_text(const std::string& text, const types::data_type& type) {
  switch (family_of(type)) {
  case type_family::text:
    return true;
  case type_family::bytes:
    return read_bytes(text, type.is_hex).has_value();
  case type_family::uuid:
    return read_uuid(text).has_value();
  case type_family::calendar:
    return fits_calendar(text, type);
  case type_family::clock:
    return read_clock(text).has_value();
  case type_family::interval:
    return read_interval(text).has_value();
  case type_family::enumeration:
    return std::ranges::find(type.labels, text) != type.labels.end();
  case type_family::number:
    return type.kind != types::data_kind::integer && read_special_number(text);
  default:
    // An array of PostgreSQL may be its text.
    return type.kind == types::data_kind::list && type.name.ends_with("[]") && text.ends_with('}');
  }
}

} // namespace

type_family family_of(const types::data_type& type) {
  switch (type.kind) {
  case types::data_kind::boolean:
    return type_family::boolean;
  case types::data_kind::integer:
  case types::data_kind::decimal:
  case types::data_kind::floating:
    return type_family::number;
  case types::data_kind::text:
    return type_family::text;
  case types::data_kind::bytes:
    return type_family::bytes;
  case types::data_kind::uuid:
    return type_family::uuid;
  case types::data_kind::date:
  case types::data_kind::timestamp:
    return type_family::calendar;
  case types::data_kind::time:
    return type_family::clock;
  case types::data_kind::interval:
    return type_family::interval;
  case types::data_kind::enumeration:
    return type_family::enumeration;
  default:
    return type_family::none;
  }
}

bool holds_text(const types::data_type& type) {
  return type.kind == types::data_kind::text || type.kind == types::data_kind::bytes
         || type.kind == types::data_kind::enumeration;
}

bool fits(const value& cell, const types::data_type& type) {
  if (type.kind == types::data_kind::json || type.kind == types::data_kind::other) return true;
  if (const auto* tree = std::get_if<json_tree>(&cell))
    return tree->text.starts_with('[')
               ? type.kind == types::data_kind::list
               : type.kind == types::data_kind::record || type.kind == types::data_kind::map;
  if (std::holds_alternative<bool>(cell)) return type.kind == types::data_kind::boolean;
  if (const auto number = family_of(type) == type_family::number ? split_cell(cell) : std::nullopt)
    return type.kind != types::data_kind::integer
           || (number->exponent >= 0 && number->fraction.find_first_not_of('0') == std::string_view::npos);
  const auto* text = string_in(cell);
  return text != nullptr && fits_text(*text, type);
}

cell_type::cell_type(std::shared_ptr<const types::data_type> type, types::time_zone zone, bool is_instant)
    : type_(std::move(type)), family_(family_of(*type_)), zone_(std::move(zone)),
      is_instant_(is_instant || type_->has_zone) {
  if (family_ != type_family::enumeration) return;
  auto positions = std::make_shared<std::unordered_map<std::string_view, int64_t>>();
  for (const auto& label : type_->labels)
    positions->emplace(label, std::ssize(*positions));
  positions_ = std::move(positions);
}

// Unless they meet instants, times without a zone compare on the wall clock, which has no gaps.
std::optional<value> cell_type::read_time(std::string_view text) const {
  const auto time = parse_any_year(text);
  if (!time) return read_infinity(text, "infinity");
  if (time->has_zone == is_instant_ || time->days() > time_days_max) return key_of_time(*time);
  const auto micros = static_cast<int64_t>(time->micros);
  if (time->has_zone) return time_value{micros + zone_.offset_at(micros)};
  return time_value{zone_.parse_calendar(text).value_or(zone_.to_utc(micros))};
}

std::optional<value> cell_type::read(const value& cell) const {
  if (family_ == type_family::number) return read_number(cell);
  const auto* text = string_in(cell);
  if (text == nullptr) {
    const auto* time = std::get_if<time_value>(&cell);
    if (family_ == type_family::calendar
        && (time != nullptr ? is_infinite(time->micros) : std::holds_alternative<far_date>(cell)))
      return read_time(to_text(cell));
    const bool is_own = family_ == type_family::boolean ? std::holds_alternative<bool>(cell)
                        : family_ == type_family::calendar
                            ? std::holds_alternative<time_value>(cell)
                            : std::holds_alternative<types::interval_value>(cell);
    return is_own ? std::optional{cell} : std::nullopt;
  }
  switch (family_) {
  case type_family::text:
    return type_->is_padded ? text->substr(0, text->find_last_not_of(' ') + 1) : *text;
  case type_family::bytes:
    return read_bytes(*text, type_->is_hex);
  case type_family::uuid:
    return read_uuid(*text);
  case type_family::calendar:
    return read_time(*text);
  case type_family::clock:
    return read_clock(*text);
  case type_family::interval:
    return read_interval(*text);
  case type_family::enumeration:
    if (const auto found = positions_->find(*text); found != positions_->end()) return found->second;
    return std::nullopt;
  default:
    return std::nullopt;
  }
}

// As in PostgreSQL, a constant takes the column's type: it loses the offset, or also the time of day, that the type lacks.
std::optional<value> cell_type::read_time_constant(const std::string& text) const {
  if (auto infinite = read_infinity(lower_case(text), "infinity")) return infinite;
  const auto standard = parse_any_year(text) ? text : as_standard_time(text).value_or("");
  const auto time = parse_any_year(standard);
  if (!time || is_instant_) return read_time(standard);
  auto local = *time;
  if (time->has_zone) {
    const auto zone_at = standard.find_first_of("+-ZzU", standard.find(':'));
    const auto clock = standard.substr(0, standard.find_last_not_of(' ', zone_at - 1) + 1);
    local = parse_any_year(standard.ends_with(" BC") ? clock + " BC" : clock).value_or(*time);
  }
  if (type_->kind == types::data_kind::date) local.micros = __int128_t{local.days()} * types::micros_per_day;
  return key_of_time(local);
}

std::optional<value> cell_type::read_constant(const std::string& text) const {
  if (family_ == type_family::number) return read_number_constant(text);
  if (family_ == type_family::calendar) return read_time_constant(text);
  if (family_ == type_family::bytes && text.starts_with(hex_prefix)) return read_bytes(text, true);
  if (family_ == type_family::bytes && type_->is_hex && text.find('\\') == text.npos)
    return std::string{hex_prefix} + to_hex(text);
  if (family_ != type_family::boolean) return read(text);
  const auto truth = types::parse_boolean(text);
  return truth ? std::optional<value>{*truth} : std::nullopt;
}

std::optional<std::string> cell_type::spell_time_constant(const std::string& text) const {
  if (const auto infinite = parse_infinity(text)) return format_date(*infinite);
  const auto key = read_time_constant(text);
  const auto* time = key ? std::get_if<time_value>(&*key) : nullptr;
  if (time == nullptr) return std::nullopt;
  return type_->kind == types::data_kind::date ? format_date(wide_time{time->micros}.days())
                                               : format_time(time->micros, type_->has_zone);
}

std::optional<std::string> cell_type::read_raw_bytes(const value& cell) const {
  const auto hex = read(cell);
  return hex ? parse_hex(to_text(*hex).substr(hex_prefix.size())) : std::nullopt;
}

value cell_type::sort_key(const value& cell) const {
  auto key = read(cell);
  return key ? std::move(*key) : sql::sort_key(cell, zone_);
}

bool cell_type::is_read_exactly(const value& cell) const {
  const auto* text = text_in(cell);
  return text == nullptr
         || (family_ != type_family::calendar && family_ != type_family::clock
             && family_ != type_family::interval)
         || !has_finer_digits(*text);
}

// The common spellings are the normal ones, which spares their cells a second text.
std::string cell_type::spell(const value& key) const {
  const auto* time = std::get_if<time_value>(&key);
  if (time == nullptr) return std::holds_alternative<bool>(key) ? "-Infinity" : to_text(normalized(key));
  if (time->micros < types::time_micros_min || time->micros > types::time_micros_max)
    return "time " + std::to_string(time->micros);
  auto out = types::format_rfc3339(time->micros);
  if (!is_instant_) out.resize(time->micros % types::micros_per_day == 0 ? out.find('T') : out.size() - 1);
  return out;
}

value cell_type::as_key(value cell) const {
  cell = as_spelt(std::move(cell));
  auto* text = std::get_if<std::string>(&cell);
  if (text == nullptr || family_ == type_family::enumeration
      || (family_ == type_family::text && !type_->is_padded) || !is_read_exactly(cell))
    return cell;
  const auto key = read(cell);
  return key ? make_respelt(std::move(*text), spell(*key)) : cell;
}

} // namespace pessoa::sql
