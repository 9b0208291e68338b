#include "services/sql/evaluator/time_functions.hpp"

#include "schema/base/text.hpp"
#include "services/sql/evaluator/local_time.hpp"

#include <chrono>
#include <map>

namespace pessoa::sql {

namespace {

using std::chrono::sys_days;

std::string singular(const std::string& field) {
  auto name = lower_case(field);
  if (name.ends_with('s')) name.pop_back();
  return name;
}

// 1 BC is -1.
decimal year_with_era(int64_t year) { return decimal{year < 1 ? year - 1 : year}; }

decimal infinity_like(int64_t micros) { return decimal::parse_special(format_time(micros)).value(); }

} // namespace

time_function find_truncation(const std::string& field, const types::time_zone& zone) {
  static const std::map<std::string, int64_t> units{{"microsecond", 1},
                                                    {"millisecond", types::micros_per_ms},
                                                    {"second", types::micros_per_second},
                                                    {"minute", types::micros_per_minute},
                                                    {"hour", types::micros_per_hour}};
  static const std::map<std::string, sys_days (*)(const local_time&)> first_days{
      {"day", [](const local_time& at) { return at.day; }},
      {"week", [](const local_time& at) { return at.monday(); }},
      {"month", [](const local_time& at) { return at.first_of(at.month()); }},
      {"quarter", [](const local_time& at) { return at.first_of((at.month() - 1) / 3 * 3 + 1); }},
      {"year", [](const local_time& at) { return at.first_of(1); }}};
  const auto name = singular(field);
  if (const auto unit = units.find(name); unit != units.end())
    return [zone, unit = unit->second](int64_t micros) {
      return is_infinite(micros) ? time_value{micros}
                                 : make_any_time(micros - local_time{micros, zone}.clock % unit);
    };
  const auto found = first_days.find(name);
  if (found == first_days.end()) return {};
  return [zone, first_day = found->second](int64_t micros) {
    if (is_infinite(micros)) return time_value{micros};
    const local_time at{micros, zone};
    return make_any_time(zone.to_utc(at.days_of(first_day(at)) * types::micros_per_day));
  };
}

time_function find_extraction(const std::string& field, const types::time_zone& zone) {
  static const std::map<std::string, decimal (*)(const local_time&)> fields{
      {"microsecond", [](const local_time& at) { return decimal{at.clock % types::micros_per_minute}; }},
      {"millisecond",
       [](const local_time& at) {
         return decimal{at.clock % types::micros_per_minute, 3};
       }},
      {"second",
       [](const local_time& at) {
         return decimal{at.clock % types::micros_per_minute, 6};
       }},
      {"minute", [](const local_time& at) { return decimal{at.clock / types::micros_per_minute % 60}; }},
      {"hour", [](const local_time& at) { return decimal{at.clock / types::micros_per_hour}; }},
      {"day", [](const local_time& at) { return decimal{static_cast<unsigned>(at.date.day())}; }},
      {"dow", [](const local_time& at) { return decimal{at.iso_weekday() % 7}; }},
      {"isodow", [](const local_time& at) { return decimal{at.iso_weekday()}; }},
      {"doy", [](const local_time& at) { return decimal{at.day_of_year()}; }},
      {"week", [](const local_time& at) { return decimal{at.iso_week()}; }},
      {"month", [](const local_time& at) { return decimal{at.month()}; }},
      {"quarter", [](const local_time& at) { return decimal{(at.month() + 2) / 3}; }},
      {"isoyear", [](const local_time& at) { return year_with_era(at.iso_year()); }},
      {"year", [](const local_time& at) { return year_with_era(at.year()); }}};
  const auto name = singular(field);
  if (name == "epoch")
    return [](int64_t micros) { return is_infinite(micros) ? infinity_like(micros) : decimal{micros, 6}; };
  const auto found = fields.find(name);
  if (found == fields.end()) return {};
  // The fields that repeat have no value at infinity.
  return [zone, extract = found->second, grows = name.ends_with("year")](int64_t micros) -> value {
    if (!is_infinite(micros)) return extract({micros, zone});
    return grows ? infinity_like(micros) : value{};
  };
}

std::function<value(types::interval_value)> find_interval_field(const std::string& field) {
  using span = types::interval_value;
  static constexpr auto in_minute = [](span of) {
    return static_cast<int64_t>(of.clock_micros() % types::micros_per_minute);
  };
  static constexpr auto minutes = [](span of) {
    return static_cast<int64_t>(of.clock_micros() / types::micros_per_minute);
  };
  // Unlike in comparisons, a year has 365.25 days here.
  static constexpr auto seconds = [](span of) {
    constexpr int64_t of_year = 31'557'600, of_month = types::micros_per_month / types::micros_per_second;
    return decimal{of.micros, 6} + decimal{of.months / 12 * of_year + of.months % 12 * of_month};
  };
  static const std::map<std::string, decimal (*)(span)> fields{
      {"microsecond", [](span of) { return decimal(in_minute(of)); }},
      {"millisecond", [](span of) { return decimal(in_minute(of), 3); }},
      {"second", [](span of) { return decimal(in_minute(of), 6); }},
      {"minute", [](span of) { return decimal(minutes(of) % 60); }},
      {"hour", [](span of) { return decimal(minutes(of) / 60); }},
      {"day", [](span of) { return decimal(of.days); }},
      {"month", [](span of) { return decimal(of.months % 12); }},
      {"year", [](span of) { return decimal(of.months / 12); }},
      {"epoch", seconds}};
  const auto found = fields.find(singular(field));
  if (found == fields.end()) return {};
  return found->second;
}

} // namespace pessoa::sql
