// The operators + - * / % on numbers, times and intervals.
#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/evaluator/integer_division.hpp"
#include "services/sql/evaluator/json_values.hpp"
#include "services/sql/evaluator/operators.hpp"
#include "services/sql/values/calendar.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

template <class Number>
Number compute(char sign, const Number& a, const Number& b) {
  switch (sign) {
  case '+':
    return a + b;
  case '-':
    return a + -b;
  case '*':
    return a * b;
  case '/':
    return a / b;
  default:
    return a % b;
  }
}

value compute_integers(char sign, const value& a, const value& b) {
  const __int128_t left = std::get<int64_t>(a), right = std::get<int64_t>(b);
  if (right == 0 && (sign == '/' || sign == '%')) throw data_error{"division by zero"};
  const auto out = compute(sign, left, right);
  if (out > INT64_MAX || out < INT64_MIN) throw data_error{"a bigint does not fit 64 bits"};
  return static_cast<int64_t>(out);
}

// Of described integers, which compute as numeric. A misfit such as 5.5 keeps its fraction.
value divide_whole_numbers(char /*sign*/, const value& a, const value& b) {
  const auto &left = std::get<decimal>(a), &right = std::get<decimal>(b);
  if (left.scale() == 0 && right.scale() == 0 && left.units() && right.units() > 0)
    return decimal{*left.units() / *right.units()};
  if (left.rounded(0).compare(left) != 0 || right.rounded(0).compare(right) != 0) return left / right;
  return ((left + -(left % right)) / right).rounded(0);
}

value compute_decimals(char sign, const value& a, const value& b) {
  return compute(sign, std::get<decimal>(a), std::get<decimal>(b));
}

// Months and then days keep the local time of day, and the rest follows them.
value move_time(char sign, time_value time, types::interval_value span, const types::time_zone& zone) {
  if (is_infinite(time.micros)) return time;
  const int64_t direction = sign == '-' ? -1 : 1;
  for (const bool by_months : {true, false}) {
    const auto count = direction * (by_months ? span.months : span.days);
    if (count == 0) continue;
    const auto offset = zone.offset_at(time.micros),
               day = types::floor_div(time.micros + offset, types::micros_per_day);
    const __int128_t days = by_months ? add_months(day, count) - day : count;
    time.micros = zone.to_utc(make_any_time(time.micros + days * types::micros_per_day).micros + offset);
  }
  return make_any_time(time.micros + direction * span.clock_micros());
}

value subtract_times(char /*sign*/, const value& a, const value& b) {
  const auto later = std::get<time_value>(a).micros, earlier = std::get<time_value>(b).micros;
  if (is_infinite(later) || is_infinite(earlier)) throw data_error{"infinite times cannot be subtracted"};
  const auto micros = __int128_t{later} - earlier;
  return make_interval(micros, static_cast<int64_t>(micros / types::micros_per_day), 0);
}

value compute_interval(char sign, const value& a, const value& b) {
  const auto left = std::get<types::interval_value>(a), right = std::get<types::interval_value>(b);
  return make_interval(compute<__int128_t>(sign, left.micros, right.micros),
                       compute<int64_t>(sign, left.days, right.days),
                       compute<int64_t>(sign, left.months, right.months));
}

// A fraction of a month becomes days, to six digits as in PostgreSQL, and one of a day becomes hours.
value scale_interval(char sign, const value& a, const value& b) {
  if (std::holds_alternative<decimal>(a)) return scale_interval(sign, b, a);
  const auto span = std::get<types::interval_value>(a);
  const auto scaled = [&](int64_t count, int64_t unit) {
    return compute(sign, decimal{count} * decimal{unit}, std::get<decimal>(b));
  };
  constexpr auto day = types::micros_per_day;
  const auto month_days = scaled(span.months, 30).rounded(6), loose_days = month_days % decimal{30};
  const auto of_months = make_integer(loose_days * decimal{day}),
             of_days = make_integer(scaled(span.days, day));
  return make_interval(__int128_t{make_integer(scaled(span.micros, 1))} + of_months,
                       of_days / day + of_months / day + (of_days % day + of_months % day) / day,
                       make_integer(month_days + -loose_days) / 30);
}

time_value midnight_of(const value& date) {
  const auto day = day_of_date(date);
  return is_infinite(day) ? time_value{day} : make_any_time(__int128_t{day} * types::micros_per_day);
}

value subtract_dates(char /*sign*/, const value& a, const value& b) {
  const auto later = day_of_date(a), earlier = day_of_date(b);
  if (is_infinite(later) || is_infinite(earlier)) throw data_error{"infinite dates cannot be subtracted"};
  return later - earlier;
}

value move_date(char sign, const value& a, const value& b) {
  if (std::holds_alternative<int64_t>(a)) return move_date(sign, b, a);
  const auto day = day_of_date(a);
  return is_infinite(day) ? a : date_of_day(compute<__int128_t>(sign, day, std::get<int64_t>(b)));
}

struct signature {
  std::string_view signs;
  type left, right, result;
  value (*apply)(char sign, const value& a, const value& b); // null: move_time()
};

// The first that fits is taken: a member is a number if it can be, a time beside an interval or before a time, and an
// interval after a plus behind a time.
constexpr signature signatures[] = {{"+-*/%", type::bigint, type::bigint, type::bigint, compute_integers},
                                    {"+-*/%", type::numeric, type::numeric, type::numeric, compute_decimals},
                                    {"+-", type::date, type::bigint, type::date, move_date},
                                    {"+", type::bigint, type::date, type::date, move_date},
                                    {"-", type::date, type::date, type::bigint, subtract_dates},
                                    {"-", type::timestamp, type::timestamp, type::interval, subtract_times},
                                    {"+-", type::timestamp, type::interval, type::timestamp, nullptr},
                                    {"+", type::interval, type::timestamp, type::timestamp, nullptr},
                                    {"+-", type::interval, type::interval, type::interval, compute_interval},
                                    {"*/", type::interval, type::numeric, type::interval, scale_interval},
                                    {"*", type::numeric, type::interval, type::interval, scale_interval}};

bool fits(const expression& operand, type wanted) {
  if (operand.of == type::member) return wanted != type::bigint && wanted != type::date;
  if (operand.of == type::date && wanted == type::timestamp) return true;
  if (operand.of != type::literal)
    return operand.of == wanted || operand.of == type::null
           || (operand.of == type::bigint && wanted == type::numeric);
  const auto text = to_text(operand.evaluate({}));
  if (wanted == type::bigint && text.find_first_of(".eE") != std::string::npos) return false;
  try {
    return !is_null(convert(text, wanted, {}));
  } catch (const data_error&) {
    return false;
  }
}

// The local time of a date's midnight, or of a date plus an interval. None for a moment.
std::optional<expression> wall_clock_of(const expression& operand) {
  if (operand.wall_clock) return expression{type::timestamp, operand.wall_clock};
  if (operand.of != type::date) return std::nullopt;
  return make_strict(type::timestamp, {operand}, [](auto& given) { return midnight_of(given[0]); });
}

// As in PostgreSQL, the zone applies only to the result: 9 hours after a date's start it is always 9 o'clock.
std::optional<expression> compile_on_wall_clock(char sign, const signature& form,
                                                const expressions& arguments,
                                                const expression_compiler& compiler) {
  const size_t time_at = form.left == type::timestamp ? 0 : 1;
  const auto time = wall_clock_of(arguments[time_at]);
  if (!time) return std::nullopt;
  if (form.apply == subtract_times) {
    const auto earlier = wall_clock_of(arguments[1]);
    if (!earlier) return std::nullopt;
    return make_strict(type::interval, {*time, *earlier},
                       [sign](auto& given) { return subtract_times(sign, given[0], given[1]); });
  }
  if (form.result != type::timestamp) return std::nullopt;
  const auto moved =
      make_strict(type::timestamp, {*time, compiler.coerce(arguments[1 - time_at], type::interval)},
                  [sign, utc = types::time_zone{}](auto& given) {
                    return move_time(sign, std::get<time_value>(given[0]),
                                     std::get<types::interval_value>(given[1]), utc);
                  });
  auto out = make_strict(type::timestamp, {moved}, [zone = compiler.zone()](auto& given) {
    const auto local = std::get<time_value>(given[0]);
    return is_infinite(local.micros) ? local : make_any_time(zone.to_utc(local.micros));
  });
  out.wall_clock = moved.evaluate;
  return out;
}

// Described numbers stay members, so that they compute as numeric. Only the days beside a date are integers.
void apply_described_types(expressions& arguments, const expression_compiler& compiler) {
  for (auto& each : arguments)
    each = with_time_type(clock_as_interval(std::move(each)), compiler);
  for (auto& each : arguments)
    if (integer_bits_of(each) > 0 && std::ranges::count(arguments, type::date, &expression::of) > 0)
      each = compiler.coerce(std::move(each), type::bigint);
}

// A described time of day plus or minus an interval. Behind a minus, PostgreSQL takes a string for a time of day.
bool moves_clock(char sign, const expressions& arguments) {
  if (arguments.size() != 2 || (sign != '+' && sign != '-')) return false;
  const auto moves = [sign](const expression& clock, const expression& by) {
    return family_of(clock) == type_family::clock
           && (by.of == type::interval || family_of(by) == type_family::interval
               || (by.of == type::literal && sign == '+'));
  };
  return moves(arguments[0], arguments[1]) || (sign == '+' && moves(arguments[1], arguments[0]));
}

expression compile_moved_clock(char sign, expressions arguments, const expression_compiler& compiler) {
  apply_described_types(arguments, compiler);
  for (auto& each : arguments)
    each = compiler.coerce(std::move(each), type::interval);
  auto out = make_strict(type::member, std::move(arguments), [sign](auto& given) {
    const auto micros = compute<__int128_t>(sign, std::get<types::interval_value>(given[0]).micros,
                                            std::get<types::interval_value>(given[1]).micros);
    constexpr auto day = types::micros_per_day;
    return types::format_interval({static_cast<int64_t>((micros % day + day) % day)});
  });
  out.described = std::make_shared<const types::data_type>(types::data_type{.kind = types::data_kind::time});
  return out;
}

} // namespace

value add_intervals(const value& a, const value& b) { return compute_interval('+', a, b); }
value divide_interval(const value& span, const decimal& divisor) {
  return scale_interval('/', span, divisor);
}

expression compile_arithmetic(const syntax& node, expressions arguments,
                              const expression_compiler& compiler) {
  const char sign = node.name.front();
  const bool may_remove = sign == '-' && arguments.size() == 2 && may_be_json_tree(arguments[0]);
  if (may_remove && std::ranges::any_of(arguments, [](auto& x) { return is_json_tree(x) || is_json(x); }))
    return compile_removal(std::move(arguments), compiler);
  if (moves_clock(sign, arguments)) return compile_moved_clock(sign, std::move(arguments), compiler);
  apply_described_types(arguments, compiler);
  if (arguments.size() == 1)
    arguments.insert(arguments.begin(), arguments[0].of == type::interval
                                            ? make_constant(type::interval, types::interval_value{})
                                            : make_constant(type::bigint, int64_t{0}));
  const auto integer_bits = integer_bits_of(arguments);
  const bool has_date = arguments[0].of == type::date || arguments[1].of == type::date;
  if (has_date && (arguments[0].of == type::member || arguments[1].of == type::member))
    throw refusal{node.position, "a field beside a date needs a type",
                  "cast it, as in x::date, x::timestamptz or x::int"};
  for (const auto& each : signatures) {
    if (!has_date && (each.left == type::date || each.right == type::date)) continue;
    if (each.signs.find(sign) == std::string_view::npos || !fits(arguments[0], each.left)
        || !fits(arguments[1], each.right))
      continue;
    if (auto local = compile_on_wall_clock(sign, each, arguments, compiler)) return std::move(*local);
    arguments[0] = compiler.coerce(std::move(arguments[0]), each.left);
    arguments[1] = compiler.coerce(std::move(arguments[1]), each.right);
    if (each.result == type::timestamp)
      return make_strict(
          each.result, std::move(arguments),
          [sign, zone = compiler.zone(), time = each.left == type::timestamp ? size_t{0} : 1](auto& given) {
            return move_time(sign, std::get<time_value>(given[time]),
                             std::get<types::interval_value>(given[1 - time]), zone);
          });
    const bool divides_numbers = sign == '/' && is_number(each.result);
    const bool divides_described = divides_numbers && each.result == type::numeric && integer_bits > 0;
    auto out = make_strict(each.result, std::move(arguments),
                           [sign, apply = divides_described ? divide_whole_numbers : each.apply](
                               auto& given) { return apply(sign, given[0], given[1]); });
    if (is_number(each.result)) out.integer_bits = has_date ? 32 : integer_bits;
    using enum typed_operation::meaning;
    if (divides_numbers)
      compiler.operations()[node.position] = {to_text(node), divides_described ? divides_described_integers
                                                             : each.result == type::bigint ? divides_integers
                                                                                           : keeps_fraction};
    return out;
  }
  if (may_remove && (arguments[1].of == type::literal || arguments[1].of == type::text))
    return compile_removal(std::move(arguments), compiler);
  throw refusal{node.position,
                node.name + " does not apply to " + name_of(arguments[0].of) + " and "
                    + name_of(arguments[1].of),
                "cast text as in x::numeric, join it with ||, and move a time as in at + interval '1 hour'"};
}

} // namespace pessoa::sql
