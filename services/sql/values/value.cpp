#include "services/sql/values/value.hpp"

#include "schema/base/json_string.hpp"
#include "schema/base/utf8.hpp"
#include "schema/topic_config.hpp"
#include "services/sql/values/other_dates.hpp"
#include "services/types/time_text.hpp"

#include <utility>

namespace pessoa::sql {

namespace {

constexpr size_t allocation_overhead = 24;

std::optional<decimal> as_number(const value& from) {
  if (const auto* number = std::get_if<decimal>(&from)) return *number;
  if (const auto* whole = std::get_if<int64_t>(&from)) return decimal{*whole};
  const auto* text = text_in(from);
  const auto parts = text != nullptr ? types::split_number(*text) : std::nullopt;
  return parts ? std::optional{decimal{*parts}} : std::nullopt;
}

std::optional<bool> as_boolean(const value& from) {
  if (const auto* truth = std::get_if<bool>(&from)) return *truth;
  if (const auto* whole = std::get_if<int64_t>(&from)) return *whole != 0;
  const auto* text = text_in(from);
  return text != nullptr ? types::parse_boolean(*text) : std::nullopt;
}

time_value moment_at(wide_time time, const types::time_zone& zone) {
  const auto out = make_any_time(time.micros);
  return time.has_zone ? out : make_any_time(zone.to_utc(out.micros));
}

value date_at(int64_t utc_micros, const types::time_zone& zone) {
  if (is_infinite(utc_micros)) return far_date{utc_micros};
  return date_of_day(types::floor_div(utc_micros + zone.offset_at(utc_micros), types::micros_per_day));
}

std::optional<int64_t> as_time(const value& from, const types::time_zone& zone) {
  if (const auto* time = std::get_if<time_value>(&from)) return time->micros;
  if (const auto* date = std::get_if<far_date>(&from))
    return is_infinite(date->days) ? date->days
                                   : moment_at({__int128_t{date->days} * types::micros_per_day}, zone).micros;
  const auto* text = text_in(from);
  if (text == nullptr) return types::parse_epoch_time(to_text(from));
  if (const auto time = zone.parse_time(*text)) return time;
  const auto standard = as_standard_time(*text);
  return standard ? zone.parse_calendar(*standard) : std::nullopt;
}

[[noreturn]] void fail_time(const value& from, const char* expected, bool wants_clock) {
  const auto advice = advise_time_format(to_text(from), wants_clock);
  throw data_error{describe(from) + " is not " + expected + (advice.empty() ? "" : "; " + advice)};
}

// Also 20260105, which is too small for a number since 1970.
std::optional<types::calendar_time> as_calendar_time(const std::string& text) {
  if (const auto time = types::parse_calendar_time(text)) return time;
  if (text.size() == 8 && text.find_first_not_of("0123456789") == std::string::npos)
    return types::parse_calendar_time(text.substr(0, 4) + '-' + text.substr(4, 2) + '-' + text.substr(6));
  const auto standard = as_standard_time(text);
  return standard ? types::parse_calendar_time(*standard) : std::nullopt;
}

std::optional<types::interval_value> as_interval(const value& from) {
  if (const auto* span = std::get_if<types::interval_value>(&from)) return *span;
  const auto* text = std::get_if<std::string>(&from);
  return text != nullptr ? types::parse_interval(*text) : std::nullopt;
}

template <class T>
T or_fail(std::optional<T> converted, const value& from, const char* expected) {
  if (!converted) throw data_error{describe(from) + " is not " + expected};
  return std::move(*converted);
}

} // namespace

std::string name_of(type of) {
  constexpr const char* names[] = {"NULL",    "a string", "a member", "boolean",     "bigint",
                                   "numeric", "text",     "date",     "timestamptz", "interval"};
  return names[static_cast<size_t>(of)];
}

const std::string* text_in(const value& of) {
  if (const auto* text = std::get_if<std::string>(&of)) return text;
  if (const auto* number = std::get_if<json_number>(&of)) return &number->text;
  if (const auto* respelt = std::get_if<respelt_text>(&of)) return &respelt->text->own;
  const auto* tree = std::get_if<json_tree>(&of);
  return tree != nullptr ? &tree->text : nullptr;
}

value make_respelt(std::string own, std::string normal, bool is_tree) {
  if (own == normal) return is_tree ? value{json_tree{std::move(own)}} : value{std::move(own)};
  return respelt_text{std::make_shared<const respelt_text::spellings>(
      respelt_text::spellings{std::move(own), std::move(normal), is_tree})};
}

bool is_respelt_tree(const value& of) {
  const auto* respelt = std::get_if<respelt_text>(&of);
  return respelt != nullptr && respelt->text->is_tree;
}

value as_spelt(value of) {
  if (is_respelt_tree(of)) return json_tree{to_text(of)};
  if (std::holds_alternative<respelt_text>(of)) return to_text(of);
  return of;
}

time_value make_time(__int128_t micros) {
  if (micros < types::time_micros_min || micros > types::time_micros_max)
    throw data_error{"a time lies outside the years 1 to 9999"};
  return {static_cast<int64_t>(micros)};
}

int64_t make_integer(const decimal& number) {
  const auto whole = number.to_integer();
  if (!whole) throw data_error{describe(number) + " does not fit 64 bits"};
  return *whole;
}

types::interval_value make_interval(__int128_t micros, int64_t days, int64_t months) {
  if (micros > INT64_MAX || micros < INT64_MIN) throw data_error{"an interval does not fit 64 bits"};
  if (!std::in_range<int32_t>(days) || !std::in_range<int32_t>(months))
    throw data_error{"the days or months of an interval do not fit 32 bits"};
  return {static_cast<int64_t>(micros), static_cast<int32_t>(days), static_cast<int32_t>(months)};
}

value make_date(__int128_t local_micros) {
  const auto time = types::format_rfc3339(make_time(local_micros).micros);
  return time.substr(0, time.find('T'));
}

time_value make_any_time(__int128_t micros) {
  if (const auto days = wide_time{micros}.days(); days < date_days_min || days > time_days_max)
    throw data_error{"a time lies outside the years 4714 BC to 294,246"};
  return {static_cast<int64_t>(micros)};
}

value date_of_day(__int128_t days) {
  if (days < date_days_min || days > date_days_max)
    throw data_error{"a date lies outside the years 4714 BC to 5,874,897"};
  const auto midnight = days * types::micros_per_day;
  if (midnight < types::time_micros_min || midnight > types::time_micros_max)
    return far_date{static_cast<int64_t>(days)};
  return format_date(static_cast<int64_t>(days));
}

int64_t day_of_date(const value& date) {
  if (const auto* far = std::get_if<far_date>(&date)) return far->days;
  return types::parse_calendar_time(std::get<std::string>(date)).value().micros / types::micros_per_day;
}

std::string spelt_day(const std::string& text) {
  if (types::parse_calendar_time(text)) return text.substr(0, text.find_first_of("Tt "));
  const auto standard = as_standard_time(text);
  return standard && types::parse_calendar_time(*standard) ? spelt_day(*standard) : text;
}

value convert(const value& from, type to, const types::time_zone& zone) {
  // The commonest conversion.
  if (const auto* number = to == type::numeric ? std::get_if<json_number>(&from) : nullptr)
    if (const auto parts = types::split_number(number->text)) return decimal{*parts};
  if (is_null(from) || !is_typed(to)) return from;
  if (to == type::text) return to_text(from);
  if (const auto* text = std::get_if<std::string>(&from); text != nullptr && text->empty()) return {};
  switch (to) {
  case type::boolean:
    return or_fail(as_boolean(from), from, "true or false");
  case type::bigint:
    return make_integer(or_fail(as_number(from), from, "a number"));
  case type::date: {
    if (std::holds_alternative<far_date>(from)) return from;
    if (const auto local = as_calendar_time(to_text(from)); local && !local->has_zone)
      return make_date(local->micros);
    const auto time = as_time(from, zone);
    if (!time) fail_time(from, "a date such as 2026-01-05, or a time", false);
    return date_at(*time, zone);
  }
  case type::timestamp:
    if (const auto time = as_time(from, zone)) return time_value{*time};
    fail_time(from, "a time such as 2026-01-05T10:00:00Z, or a number since 1970 of 9 digits or more", true);
  case type::interval:
    return or_fail(as_interval(from), from, "an interval such as '90 minutes' or '1 year 2 months'");
  default:
    return or_fail(as_number(from), from, "a number");
  }
}

value convert_with_specials(const value& from, type to, const types::time_zone& zone) {
  const auto* text = text_in(from);
  if (const auto number =
          text != nullptr && to == type::numeric ? decimal::parse_special(*text) : std::nullopt)
    return *number;
  if (text == nullptr || (to != type::date && to != type::timestamp)) return convert(from, to, zone);
  const auto time = parse_any_year(*text);
  if (!time) {
    const auto infinite = parse_infinity(*text);
    return convert(infinite ? time_value{*infinite} : from, to, zone);
  }
  if (to == type::date)
    return time->has_zone ? date_at(moment_at(*time, zone).micros, zone) : date_of_day(time->days());
  // The zone notices a time that has none.
  const auto usual = time->has_zone ? std::nullopt : zone.parse_calendar(*text);
  return usual ? time_value{*usual} : moment_at(*time, zone);
}

std::string to_text(const value& of) {
  if (const auto* text = text_in(of)) return *text;
  if (const auto* truth = std::get_if<bool>(&of)) return *truth ? "true" : "false";
  if (const auto* whole = std::get_if<int64_t>(&of)) return std::to_string(*whole);
  if (const auto* number = std::get_if<decimal>(&of)) return number->to_string();
  if (const auto* time = std::get_if<time_value>(&of)) return format_time(time->micros);
  if (const auto* date = std::get_if<far_date>(&of)) return format_date(date->days);
  const auto* span = std::get_if<types::interval_value>(&of);
  return span != nullptr ? types::format_interval(*span) : std::string{};
}

void append_json(std::string& out, const value& of) {
  if (std::holds_alternative<std::string>(of)
      || (std::holds_alternative<respelt_text>(of) && !is_respelt_tree(of)))
    append_json_string(out, *text_in(of));
  else if (const auto* json = text_in(of))
    out += *json;
  else if (is_null(of))
    out += "null";
  else if (const auto* number = std::get_if<decimal>(&of);
           number != nullptr ? number->is_finite()
                             : std::holds_alternative<bool>(of) || std::holds_alternative<int64_t>(of))
    out += to_text(of);
  else
    append_json_string(out, to_text(of));
}

std::string describe(const value& of) {
  constexpr size_t shown_bytes_max = 60;
  auto text = is_null(of) ? "NULL" : to_text(of);
  if (text_in(of) != nullptr && !std::holds_alternative<json_number>(of))
    return pessoa::quoted(text, shown_bytes_max);
  return abbreviated(text, shown_bytes_max);
}

size_t heap_bytes(const std::string& of) {
  return of.capacity() > std::string{}.capacity() ? of.capacity() + allocation_overhead : 0;
}

size_t heap_bytes(const value& of) {
  if (const auto* respelt = std::get_if<respelt_text>(&of))
    return sizeof(respelt_text::spellings) + allocation_overhead + heap_bytes(respelt->text->own)
           + heap_bytes(respelt->text->normal);
  if (const auto* text = text_in(of)) return heap_bytes(*text);
  const auto* number = std::get_if<decimal>(&of);
  return number != nullptr && !number->units() ? decimal::digits_max / 2 : 0;
}

size_t heap_bytes(const values& of) {
  size_t bytes = of.capacity() * sizeof(value) + allocation_overhead;
  for (const auto& each : of)
    bytes += heap_bytes(each);
  return bytes;
}

} // namespace pessoa::sql
