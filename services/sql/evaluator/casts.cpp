// CAST, and its short forms x::numeric and interval '1 hour'.
#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/evaluator/json_values.hpp"
#include "services/sql/evaluator/operators.hpp"
#include "services/sql/evaluator/text_functions.hpp"

namespace pessoa::sql {

namespace {

struct cast_target {
  std::string_view name; // as the parser gives it
  type of;
  int64_t max = INT64_MAX; // of an integer type
};

constexpr cast_target cast_targets[] = {{"bool", type::boolean},           {"int8", type::bigint},
                                        {"int4", type::bigint, INT32_MAX}, {"int2", type::bigint, INT16_MAX},
                                        {"numeric", type::numeric},        {"text", type::text},
                                        {"varchar", type::text},           {"timestamptz", type::timestamp},
                                        {"interval", type::interval},      {"date", type::date}};

const cast_target& find_target(const syntax& node) {
  for (const auto& each : cast_targets)
    if (each.name == node.name) return each;
  refusal why{node.position, "the type " + node.name + " is not supported",
              node.name.starts_with("float")
                  ? "use numeric, which is exact"
                  : "use boolean, bigint, numeric, text, date, timestamptz, interval, json or jsonb"};
  if (node.name.starts_with("time")) why.worded_remedy = remedy_code::use_timestamptz;
  throw why;
}

bool can_cast(type from, type to) {
  if (!is_typed(from) || from == to || from == type::text || to == type::text) return true;
  if (is_number(from) && (is_number(to) || to == type::timestamp)) return true;
  if ((from == type::date && to == type::timestamp) || (from == type::timestamp && to == type::date))
    return true;
  return (from == type::bigint && to == type::boolean) || (from == type::boolean && to == type::bigint);
}

// numeric(precision, scale)
class numeric_limits {
public:
  numeric_limits(const syntax& node, const expressions& arguments) {
    auto take = [&](size_t index, int64_t min, int64_t max) {
      const auto* given = index < arguments.size() ? &arguments[index] : nullptr;
      if (given == nullptr) return 0;
      const auto number = given->of == type::bigint && given->is_constant ? given->evaluate({}) : value{};
      if (node.name != "numeric" || arguments.size() > 3 || is_null(number) || std::get<int64_t>(number) < min
          || std::get<int64_t>(number) > max)
        throw refusal{node.position,
                      "only numeric takes a precision, up to 999, and a scale that is not above it",
                      "write numeric(10, 2), or the type alone"};
      return static_cast<int32_t>(std::get<int64_t>(number));
    };
    const auto precision = take(1, 1, decimal::digits_max - 1);
    scale_ = take(2, 0, precision);
    limit_ = decimal{types::number_text{.whole = "1", .exponent = precision - scale_}};
  }

  decimal operator()(const decimal& number) const {
    auto out = number.rounded(scale_);
    if (!out.is_nan() && (out.compare(limit_) >= 0 || out.compare(-limit_) <= 0))
      throw data_error{describe(number) + " does not fit the precision of its cast"};
    return out;
  }

private:
  int32_t scale_ = 0;
  decimal limit_;
};

} // namespace

expression compile_cast(const syntax& node, expressions arguments, const expression_compiler& compiler) {
  if ((node.name == "json" || node.name == "jsonb") && arguments.size() == 1)
    return cast_to_json(std::move(arguments[0]), node.name == "jsonb", compiler);
  const auto& target = find_target(node);
  const auto from = arguments[0].of;
  if (!can_cast(from, target.of))
    throw refusal{
        node.position, name_of(from) + " cannot be cast to " + name_of(target.of),
        "extract(epoch from x) gives the seconds of a time or an interval, and n * interval '1 second' an "
        "interval"};
  std::optional<numeric_limits> limits;
  if (arguments.size() > 1) limits.emplace(node, arguments);
  arguments.resize(1);
  arguments[0].note_conversion(target.of);
  if (target.of == type::text) arguments[0] = without_padding(compiler.spell_time(std::move(arguments[0])));
  // A member is a moment, whose day depends on the zone; text has the day that it spells, as in PostgreSQL.
  const bool spells_day = target.of == type::date && from != type::member;
  // A member is a number however it is written; text must spell an integer, as in PostgreSQL.
  const bool needs_digits = target.of == type::bigint && (from == type::text || from == type::literal);
  const converter to_type{arguments[0], target.of, compiler.zone()};
  auto cast = make_strict(target.of, arguments, [=, max = target.max](auto& given) -> value {
    auto operand = as_spelt(std::move(given[0]));
    if (to_type.to == type::bigint && !needs_digits)
      if (const auto word = to_text(operand); word == "true" || word == "false")
        return int64_t{word == "true"};
    if (auto* text = std::get_if<std::string>(&operand); text != nullptr && to_type.to != type::text) {
      *text = trimmed(*text, " \t\r\n", true, true);
      if (spells_day) *text = spelt_day(*text);
      if (needs_digits && text->find_first_of(".eE") != std::string::npos)
        throw data_error{describe(operand) + " is not a whole number"};
    }
    auto out = to_type(operand);
    if (const auto* whole = std::get_if<int64_t>(&out);
        whole != nullptr && (*whole > max || *whole < -max - 1))
      throw data_error{describe(out) + " does not fit the integer type of its cast"};
    return limits && !is_null(out) ? (*limits)(std::get<decimal>(out)) : out;
  });
  if (target.of == type::bigint) cast.integer_bits = target.max > INT32_MAX ? 64 : 32;
  return target.of == type::text ? with_parts_of(arguments, std::move(cast)) : cast;
}

} // namespace pessoa::sql
