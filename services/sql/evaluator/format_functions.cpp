// to_char, to_date, to_timestamp and to_number, whose second argument is a format.
#include "services/sql/evaluator/number_format.hpp"
#include "services/sql/evaluator/operators.hpp"
#include "services/sql/evaluator/time_format.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

// Empty text is NULL, as in a cast, and errors name the column.
template <class Read>
expression make_reading(type result, expression from, const expression_compiler& compiler, Read read) {
  if (from.of == type::member)
    from.note_conversion(result);
  else
    from = compiler.coerce(std::move(from), type::text);
  const auto label = from.label;
  return make_strict(result, {std::move(from)}, [read, label](auto& given) -> value {
    const auto text = to_text(given[0]);
    try {
      return text.empty() ? value{} : read(text);
    } catch (const data_error& e) {
      if (label.empty()) throw;
      throw data_error{label + ": " + e.what()};
    }
  });
}

time_value moment_of(const read_time_result& read, const types::time_zone& zone) {
  const auto local = make_time(read.local_micros + read.rounding_micros).micros;
  if (read.offset_micros) return make_time(local - *read.offset_micros);
  // As text, so that the zone notices a time without one.
  auto text = types::format_rfc3339(local);
  text.pop_back();
  return make_time(zone.parse_calendar(text).value_or(types::time_micros_max + 1));
}

// Such as 'FM999D00', whose D would be the day of the week.
bool is_for_numbers(const time_format& format) {
  using enum time_format::unit;
  return format.text.find_first_of("90") != std::string::npos && format.text.find(':') == std::string::npos
         && std::ranges::all_of(format.parts, [](const time_format::part& each) {
              return each.of == literal || each.of == weekday || each.of == minute;
            });
}

expression compile_to_char(const syntax& node, expression from, const std::string& text, size_t position,
                           const expression_compiler& compiler) {
  if (from.of == type::interval)
    throw refusal{node.position, "to_char takes a time or a date, not an interval",
                  "write x::text, or extract(epoch from x) for its seconds"};
  const auto format = is_number(from.of) ? time_format{} : printing_format(text, position);
  if (is_number(from.of) || (from.of == type::member && is_for_numbers(format)))
    throw refusal{node.position, "to_char takes a time or a date, not a number",
                  "write round(x, 2)::text, or lpad(x::text, 5, '0')"};
  if (text.empty()) return make_constant(type::text, {});
  const auto zone = from.wall_clock ? types::time_zone{} : compiler.zone();
  auto time = from.wall_clock ? expression{type::timestamp, from.wall_clock}
                              : compiler.coerce(std::move(from), type::timestamp);
  return make_strict(type::text, {std::move(time)}, [format, zone](auto& given) {
    const auto micros = std::get<time_value>(given[0]).micros;
    return is_infinite(micros) ? value{} : print_time(format, micros, zone);
  });
}

} // namespace

expression compile_formatted(const syntax& node, expressions arguments, const expression_compiler& compiler) {
  const auto result = node.name == "to_char"     ? type::text
                      : node.name == "to_number" ? type::numeric
                      : node.name == "to_date"   ? type::date
                                                 : type::timestamp;
  if (arguments.size() != 2)
    throw refusal{node.position, node.name + " takes a value and a format",
                  "write " + node.name
                      + (result == type::numeric ? "(x, 'L9G999D99')" : "(x, 'DD.MM.YYYY')")};
  const auto position = arguments[1].position;
  const auto text = constant_text(arguments[1], "a format");
  if (is_null(compiler.coerce(arguments[1], type::text).evaluate({}))) return make_constant(result, {});
  auto& from = arguments[0];
  if (result == type::text) return compile_to_char(node, std::move(from), text, position, compiler);
  if (result == type::numeric)
    return make_reading(result, std::move(from), compiler,
                        [format = number_format{text, position}](const std::string& given) {
                          return value{read_number(format, given)};
                        });
  return make_reading(
      result, std::move(from), compiler,
      [format = reading_format(text, position), result, zone = compiler.zone()](const std::string& given) {
        const auto read = read_time(format, given);
        return result == type::date ? make_date(read.local_micros) : value{moment_of(read, zone)};
      });
}

} // namespace pessoa::sql
