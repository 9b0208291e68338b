// The functions that a statement can call, but for aggregates and windows.
#include "schema/base/crypto.hpp"
#include "schema/base/utf8.hpp"
#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/evaluator/integer_division.hpp"
#include "services/sql/evaluator/json_values.hpp"
#include "services/sql/evaluator/operators.hpp"
#include "services/sql/evaluator/patterns.hpp"
#include "services/sql/evaluator/text_functions.hpp"
#include "services/sql/evaluator/time_functions.hpp"
#include "services/sql/values/comparison.hpp"
#include "services/types/md5.hpp"
#include "services/types/time_text.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

const std::string& text_at(const strict_arguments& given, size_t index) {
  return std::get<std::string>(given[index]);
}
const decimal& number_in(const strict_arguments& given) { return std::get<decimal>(given[0]); }

// An argument that the call leaves out is NULL.
std::optional<int64_t> integer_at(const strict_arguments& given, size_t index) {
  return is_null(given[index]) ? std::nullopt : std::optional{std::get<int64_t>(given[index])};
}

template <bool AtFront, bool AtBack>
value apply_trim(strict_arguments& given) {
  return trimmed(text_at(given, 0), is_null(given[1]) ? std::string_view{" "} : text_at(given, 1), AtFront,
                 AtBack);
}

template <bool AtFront>
value apply_padding(strict_arguments& given) {
  return padded(text_at(given, 0), *integer_at(given, 1),
                is_null(given[2]) ? std::string_view{" "} : text_at(given, 2), AtFront);
}

template <decimal::rounding Mode>
value apply_rounding(strict_arguments& given) {
  constexpr int64_t scale_max = 2 * int64_t{decimal::digits_max};
  const auto scale = std::clamp(integer_at(given, 1).value_or(0), -scale_max, scale_max);
  return number_in(given).rounded(static_cast<int32_t>(scale), Mode);
}

value apply_abs(strict_arguments& given) {
  return number_in(given).compare(decimal{}) < 0 ? -number_in(given) : number_in(given);
}
value apply_length(strict_arguments& given) {
  return static_cast<int64_t>(count_characters(text_at(given, 0)));
}
value apply_lower(strict_arguments& given) { return to_lower(text_at(given, 0)); }
value apply_upper(strict_arguments& given) { return to_upper(text_at(given, 0)); }
value apply_md5(strict_arguments& given) { return to_hex(types::md5_of(text_at(given, 0))); }
value apply_replace(strict_arguments& given) {
  return replaced(text_at(given, 0), text_at(given, 1), text_at(given, 2));
}
value apply_split_part(strict_arguments& given) {
  return split_part(text_at(given, 0), text_at(given, 1), *integer_at(given, 2));
}
value apply_substring(strict_arguments& given) {
  return substring(text_at(given, 0), *integer_at(given, 1), integer_at(given, 2));
}
value apply_to_timestamp(strict_arguments& given) {
  if (const auto infinite = number_in(given).is_finite() ? std::nullopt : parse_infinity(to_text(given[0])))
    return time_value{*infinite};
  return make_time(make_integer(number_in(given) * decimal{types::micros_per_second}));
}

struct plain_function {
  std::string_view names; // between commas
  std::string_view usage;
  size_t required;
  std::array<type, 3> parameters; // type::null behind the last
  type result;
  value (*apply)(strict_arguments&);
};

using enum decimal::rounding;
constexpr plain_function plain_functions[] = {
    {",abs,", "abs(x)", 1, {type::numeric}, type::numeric, apply_abs},
    {",round,",
     "round(x, 2)",
     1,
     {type::numeric, type::bigint},
     type::numeric,
     apply_rounding<half_away_from_zero>},
    {",floor,", "floor(x)", 1, {type::numeric}, type::numeric, apply_rounding<down>},
    {",ceil,ceiling,", "ceil(x)", 1, {type::numeric}, type::numeric, apply_rounding<up>},
    {",lower,", "lower(x)", 1, {type::text}, type::text, apply_lower},
    {",upper,", "upper(x)", 1, {type::text}, type::text, apply_upper},
    {",length,", "length(x)", 1, {type::text}, type::bigint, apply_length},
    {",md5,", "md5(x)", 1, {type::text}, type::text, apply_md5},
    {",btrim,", "trim(x)", 1, {type::text, type::text}, type::text, apply_trim<true, true>},
    {",ltrim,", "trim(leading '0' from x)", 1, {type::text, type::text}, type::text, apply_trim<true, false>},
    {",rtrim,",
     "trim(trailing '0' from x)",
     1,
     {type::text, type::text},
     type::text,
     apply_trim<false, true>},
    {",lpad,", "lpad(x, 5, '0')", 2, {type::text, type::bigint, type::text}, type::text, apply_padding<true>},
    {",rpad,",
     "rpad(x, 5, '.')",
     2,
     {type::text, type::bigint, type::text},
     type::text,
     apply_padding<false>},
    {",replace,", "replace(x, ',', '.')", 3, {type::text, type::text, type::text}, type::text, apply_replace},
    {",split_part,",
     "split_part(x, '@', 2)",
     3,
     {type::text, type::text, type::bigint},
     type::text,
     apply_split_part},
    {",substring,substr,",
     "substring(x, 1, 3)",
     2,
     {type::text, type::bigint, type::bigint},
     type::text,
     apply_substring},
    {",to_timestamp,",
     "to_timestamp(seconds), or to_timestamp(x, 'DD.MM.YYYY HH24:MI') for text",
     1,
     {type::numeric},
     type::timestamp,
     apply_to_timestamp}};

[[noreturn]] void refuse_arguments(const syntax& node, std::string_view usage) {
  throw refusal{node.position, node.name + " does not take these arguments", "write " + std::string{usage}};
}

expression compile_plain(const plain_function& called, const syntax& node, expressions arguments,
                         const expression_compiler& compiler) {
  const auto count = arguments.size();
  if (count < called.required || count > called.parameters.size()
      || called.parameters[count - 1] == type::null)
    refuse_arguments(node, called.usage);
  if (node.name == "length" && family_of(arguments[0]) == type_family::bytes)
    return make_byte_count(std::move(arguments[0]), compiler);
  if (node.name == "md5" && family_of(arguments[0]) == type_family::bytes)
    arguments[0] = make_raw_bytes(std::move(arguments[0]), compiler);
  const bool keeps_bigint = node.name == "abs" && arguments[0].of == type::bigint;
  const auto integer_bits = node.name == "abs"      ? integer_bits_of(arguments[0])
                            : node.name == "length" ? 32
                                                    : 0;
  for (size_t i = 0; i < count; ++i)
    arguments[i] = compiler.coerce(std::move(arguments[i]), called.parameters[i]);
  auto out = make_strict(called.result, std::move(arguments), called.apply);
  if (keeps_bigint) out = compiler.coerce(std::move(out), type::bigint);
  out.integer_bits = integer_bits;
  return out;
}

expression compile_substring_by_pattern(expressions arguments, const expression_compiler& compiler) {
  const regular_expression pattern{constant_text(arguments[1], "a regular expression"), false,
                                   arguments[1].position};
  arguments[0] = compiler.coerce(std::move(arguments[0]), type::text);
  return make_strict(type::text, std::move(arguments), [pattern](auto& given) {
    auto found = pattern.extract(text_at(given, 0));
    return found ? value{std::move(*found)} : value{};
  });
}

expression compile_time_field(const syntax& node, expressions arguments,
                              const expression_compiler& compiler) {
  const bool truncates = node.name == "date_trunc";
  if (arguments.size() != 2) refuse_arguments(node, "date_trunc('day', at) or extract(hour from at)");
  const auto field = constant_text(arguments[0], "the field");
  arguments[1] = with_time_type(clock_as_interval(std::move(arguments[1])), compiler);
  if (!truncates && arguments[1].of == type::interval) {
    const auto apply = find_interval_field(field);
    if (!apply)
      throw refusal{arguments[0].position, "an interval has no field " + describe(field),
                    "use microsecond, millisecond, second, minute, hour, day, month or year; or epoch for "
                    "all its seconds"};
    return make_strict(type::numeric, std::move(arguments),
                       [apply](auto& given) { return apply(std::get<types::interval_value>(given[1])); });
  }
  // The fields of a date, also its epoch, do not depend on the zone.
  const bool is_local = !truncates && (arguments[1].of == type::date || arguments[1].wall_clock);
  if (is_local && arguments[1].wall_clock) arguments[1].evaluate = arguments[1].wall_clock;
  const auto in_zone = is_local ? expression_compiler{{}, {}, {}} : compiler;
  auto apply = (truncates ? find_truncation : find_extraction)(field, in_zone.zone());
  if (!apply)
    throw refusal{
        arguments[0].position, node.name + " has no field " + describe(field),
        "use microsecond, millisecond, second, minute, hour, day, week, month, quarter or year; extract "
        "also has dow, isodow, doy, isoyear and epoch"};
  arguments[1] = in_zone.coerce(std::move(arguments[1]), type::timestamp);
  return make_strict(
      truncates ? type::timestamp : type::numeric, std::move(arguments),
      [apply = std::move(apply)](auto& given) { return apply(std::get<time_value>(given[1]).micros); });
}

// PostgreSQL's result is a floating-point number, which has no trailing zeros.
expression compile_date_part(const syntax& node, expressions arguments, const expression_compiler& compiler) {
  return make_strict(
      type::numeric, {compile_time_field(node, std::move(arguments), compiler)},
      [zone = compiler.zone()](auto& given) { return convert(normalized(given[0]), type::numeric, zone); });
}

// now() and current_date.
expression compile_now(const syntax& node, const expression_compiler& compiler) {
  const bool is_date = node.name == "current_date";
  const std::string usage = is_date ? node.name : "now()";
  if (!node.arguments.empty()) refuse_arguments(node, usage);
  if (!compiler.now_micros())
    throw refusal{node.position,
                  "a continuous query has no " + usage + ": its results would differ after a restart",
                  std::string{"use the record's "} + (is_date ? "date(_time)" : "_time")
                      + ", or a constant such as '2026-01-05'"};
  const time_value now{*compiler.now_micros()};
  return is_date ? make_constant(type::date, convert(now, type::date, compiler.zone()))
                 : make_constant(type::timestamp, now);
}

// Unlike ||, it leaves NULL out, and writes a truth value as t or f.
expression compile_concat(const syntax& node, expressions arguments, const expression_compiler& compiler) {
  if (arguments.empty()) refuse_arguments(node, "concat(shop, '-', id)");
  for (auto& each : arguments) {
    each.note_conversion(type::text);
    each = compiler.spell_time(std::move(each));
  }
  return {type::text, [arguments = std::move(arguments)](const row& in) {
            std::string out;
            for (const auto& each : arguments) {
              const auto part = each.evaluate(in);
              out += std::holds_alternative<bool>(part) ? to_text(part).substr(0, 1) : to_text(part);
              check_text_size(out.size());
            }
            return value{std::move(out)};
          }};
}

[[noreturn]] void refuse_function(const syntax& node) {
  if (node.name == "tumble" || node.name == "hop" || node.name == "session")
    throw refusal{node.position, "a window stands in GROUP BY, on its own",
                  "write SELECT window_start, count(*) FROM orders GROUP BY tumble(at, '1 minute')"};
  if (node.name == "timezone")
    throw refusal{node.position, "AT TIME ZONE is not supported", "", false, remedy_code::give_time_zone};
  if (node.name == "like_escape")
    throw refusal{node.position, "ESCAPE is not supported", "escape with a backslash, as in LIKE '100\\%'"};
  throw refusal{node.position, "there is no function " + describe(node.name),
                "use coalesce, nullif, greatest, least, abs, mod, round, floor, ceil, lower, upper, length, "
                "trim, lpad, rpad, concat, replace, split_part, substring, md5, date, date_trunc, extract, "
                "date_part, to_char, to_date, to_timestamp, to_number, json_build_object, json_build_array, "
                "to_json, now, header, count, sum, avg, min or max",
                true};
}

} // namespace

void check_function_exists(const syntax& call) {
  const auto lists = [name = "," + call.name + ","](std::string_view names) {
    return names.find(name) != std::string_view::npos;
  };
  const bool exists = lists(",coalesce,nullif,greatest,least,mod,now,date_trunc,extract,date_part,")
                      || lists(",concat,current_date,date,to_char,to_date,to_number,")
                      || lists(json_functions)
                      || std::ranges::any_of(plain_functions, lists, &plain_function::names);
  if (!exists || call.name.find(',') != std::string::npos) refuse_function(call);
}

expression compile_call(const syntax& node, expressions arguments, const expression_compiler& compiler) {
  const auto& name = node.name;
  if (node.is_distinct || node.has_filter)
    throw refusal{node.position, name + " is no aggregate, so it has neither DISTINCT nor FILTER",
                  "use count, sum, avg, min or max"};
  if (name == "coalesce" && !arguments.empty()) return compile_coalesce(node, std::move(arguments), compiler);
  if (name == "nullif" && arguments.size() == 2) return compile_nullif(node, std::move(arguments), compiler);
  if (name == "greatest" || name == "least") return compile_extreme(node, std::move(arguments), compiler);
  if (name == "mod") {
    if (arguments.size() != 2) refuse_arguments(node, "mod(x, 10)");
    return compile_arithmetic({syntax::kind::operation, "%", {}, node.position}, std::move(arguments),
                              compiler);
  }
  if (name == "date_part") return compile_date_part(node, std::move(arguments), compiler);
  if (name == "now" || name == "current_date") return compile_now(node, compiler);
  if (name == "concat") return compile_concat(node, std::move(arguments), compiler);
  if (json_functions.contains("," + name + ","))
    return compile_json_function(node, std::move(arguments), compiler);
  if (name == "date") {
    if (arguments.size() != 1) refuse_arguments(node, "date(at)");
    return compile_cast(node, std::move(arguments), compiler);
  }
  if (name == "to_char" || name == "to_date" || name == "to_number"
      || (name == "to_timestamp" && arguments.size() == 2))
    return compile_formatted(node, std::move(arguments), compiler);
  if (name == "date_trunc" || name == "extract")
    return compile_time_field(node, std::move(arguments), compiler);
  if (name == "substring" && arguments.size() == 2
      && (arguments[1].of == type::literal || arguments[1].of == type::text))
    return compile_substring_by_pattern(std::move(arguments), compiler);
  for (const auto& each : plain_functions)
    if (each.names.find("," + name + ",") != std::string_view::npos)
      return compile_plain(each, node, std::move(arguments), compiler);
  refuse_function(node);
}

} // namespace pessoa::sql
