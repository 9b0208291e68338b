#include "services/sql/evaluator/expression.hpp"

#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/evaluator/mixed_types.hpp"
#include "services/sql/evaluator/operators.hpp"
#include "services/types/time_text.hpp"

#include <algorithm>
#include <cstdlib>

namespace pessoa::sql {

namespace {

struct column_reader {
  size_t source, slot;

  [[nodiscard]] const value& in_place(const row& in) const {
    static const value null;
    return in[source] != nullptr ? in[source][slot] : null;
  }
  value operator()(const row& in) const { return in_place(in); }
};

// An error in a constant is the statement's, and would otherwise make every record bad.
expression folded(expression of, bool is_unreachable = false) {
  if (!of.is_constant) return of;
  try {
    auto out = make_constant(of.of, of.evaluate({}));
    out.position = of.position;
    out.described = of.described;
    if (of.members.size() == 1 && !of.members.front()->parts.empty()) out.members = of.members;
    out.integer_bits = of.integer_bits;
    if (of.wall_clock) out.wall_clock = make_constant(of.of, of.wall_clock({})).evaluate;
    return out;
  } catch (const data_error& e) {
    if (is_unreachable) return make_constant(of.of, {});
    throw refusal{of.position, e.what(), "correct the constant"};
  }
}

expression compile_number(const syntax& node) {
  auto evaluate = [text = node.name](const row&) { return convert(text, type::numeric, {}); };
  auto out = folded({type::numeric, evaluate, true, node.position});
  const auto whole = std::get<decimal>(out.evaluate({})).units();
  return whole && node.name.find_first_of(".eE") == std::string::npos ? make_constant(type::bigint, *whole)
                                                                      : out;
}

expression compile_node(const syntax& node, expressions arguments, const expression_compiler& compiler) {
  switch (node.of) {
  case syntax::kind::boolean:
    return make_constant(type::boolean, node.name == "true");
  case syntax::kind::number:
    return compile_number(node);
  case syntax::kind::string:
    return make_constant(type::literal, node.name);
  case syntax::kind::operation:
    return compile_operation(node, std::move(arguments), compiler);
  case syntax::kind::call:
    return compile_call(node, std::move(arguments), compiler);
  case syntax::kind::cast:
    return compile_cast(node, std::move(arguments), compiler);
  default:
    return make_constant(type::null, {});
  }
}

// Whether the condition at that index of a CASE holds. None if that depends on the record.
std::optional<bool> constant_choice(const syntax& node, const expressions& arguments, size_t index,
                                    const expression_compiler& compiler) {
  const bool has_operand = node.name == "case of";
  if (!arguments[index].is_constant || (has_operand && !arguments[0].is_constant)) return std::nullopt;
  auto test = has_operand ? compile_operation({syntax::kind::operation, "=", {}, arguments[index].position},
                                              {arguments[0], arguments[index]}, compiler)
                          : compiler.coerce(arguments[index], type::boolean);
  test.is_constant = true;
  return folded(std::move(test)).holds({});
}

// Whether an argument of coalesce, AND or OR makes the later ones irrelevant.
bool decides_result(const syntax& node, const expression& argument) {
  if (!argument.is_constant || is_null(argument.evaluate({}))) return false;
  if (node.of == syntax::kind::call) return node.name == "coalesce";
  return argument.of == type::boolean && node.is_operation(argument.holds({}) ? "or" : "and");
}

} // namespace

// RFC 3339 has no offsets with seconds, which some zones had long ago.
std::string format_in_zone(int64_t micros, const types::time_zone& zone) {
  if (is_infinite(micros)) return format_time(micros);
  const auto offset = zone.offset_at(micros), local = micros + offset;
  if (offset == 0 || offset % types::micros_per_minute != 0 || local < types::time_micros_min
      || local > types::time_micros_max)
    return format_time(micros);
  auto out = types::format_rfc3339(local);
  out.back() = offset < 0 ? '-' : '+';
  return out + types::format_interval({std::abs(offset)}).substr(0, std::string_view{"01:00"}.size());
}

expression make_constant(type of, value constant) {
  return {of, [constant = std::move(constant)](const row&) { return constant; }, true};
}

expression make_column(type of, size_t source, size_t slot, std::string label, member_uses members,
                       std::shared_ptr<const types::data_type> described) {
  return {.of = of,
          .evaluate = column_reader{source, slot},
          .label = std::move(label),
          .members = std::move(members),
          .described = std::move(described)};
}

bool all_hold(const expressions& conditions, const row& in) {
  return std::ranges::all_of(conditions, [&in](const auto& each) { return each.holds(in); });
}

converter::converter(const expression& from, type wanted, types::time_zone in)
    : to(wanted), zone(std::move(in)), label(from.label),
      reads_specials(from.of == type::literal || from.of == type::date
                     || family_of(from) == type_family::number || family_of(from) == type_family::calendar) {}

value converter::operator()(const value& from) const {
  try {
    return (reads_specials ? convert_with_specials : convert)(from, to, zone);
  } catch (const data_error& e) {
    if (label.empty()) throw;
    throw data_error{label + ": " + e.what()};
  }
}

expressions expression_compiler::compile_arguments(const syntax& node) const {
  auto inner = *this;
  expressions out;
  bool is_decided = is_unreachable_;
  for (size_t i = 0; i < node.arguments.size(); ++i) {
    const bool follows_condition = i > 0 && chooses_case(node, i - 1) && !chooses_case(node, i);
    const auto is_chosen =
        follows_condition && !is_decided ? constant_choice(node, out, i - 1, *this) : std::nullopt;
    inner.is_unreachable_ = is_decided || !is_chosen.value_or(true);
    out.push_back(inner.compile(node.arguments[i]));
    is_decided = is_decided || is_chosen.value_or(false) || decides_result(node, out.back());
  }
  return out;
}

expression expression_compiler::compile(const syntax& node) const {
  auto out = resolve_(node);
  if (!out) {
    if (node.of == syntax::kind::call) check_function_exists(node);
    auto arguments = compile_arguments(node);
    const bool is_constant = std::ranges::all_of(arguments, &expression::is_constant);
    out = compile_node(node, std::move(arguments), *this);
    out->is_constant = is_constant;
  }
  out->position = node.position;
  auto result = folded(std::move(*out), is_unreachable_);
  if (result.is_constant) count_constant(result);
  return result;
}

// A few words, such as lpad('', 16000000), make a large text, and the plan keeps it.
void expression_compiler::count_constant(const expression& constant) const {
  constexpr size_t constant_bytes_max = 8 * value_bytes_max;
  *constant_bytes_ += heap_bytes(constant.evaluate({}));
  if (*constant_bytes_ > constant_bytes_max)
    throw refusal{constant.position,
                  "the statement's constants have more than " + std::to_string(constant_bytes_max >> 20)
                      + " MiB",
                  "shorten them"};
}

expression expression_compiler::spell_time(expression from) const {
  if (from.of != type::timestamp) return from;
  return make_strict(type::text, {std::move(from)}, [zone = zone_](auto& given) {
    return format_in_zone(std::get<time_value>(given[0]).micros, zone);
  });
}

expression expression_compiler::coerce(expression from, type to) const {
  if (from.of == to || !is_typed(to)) return from;
  from.note_conversion(to);
  if (to == type::text && is_bytes(from))
    throw refusal{from.position,
                  (from.label.empty() ? "this value" : from.label)
                      + " has the type bytes, where text is needed",
                  "cast it with ::text to use its spelling"};
  if (to == type::text) from = without_padding(std::move(from));
  if (is_typed(from.of) && !(is_number(from.of) && is_number(to))
      && !(from.of == type::date && to == type::timestamp))
    throw refusal{from.position, "this is " + name_of(from.of) + ", where " + name_of(to) + " is needed",
                  to == type::boolean ? "compare it with something, as in amount > 0"
                                      : "cast it, as in (x)::" + name_of(to)};
  if (from.of == type::literal && to != type::text && to_text(from.evaluate({})).empty())
    throw refusal{from.position, "'' is not " + name_of(to), "write NULL, or test with IS NULL"};
  // A constant has the day that it spells, whatever its offset.
  if (from.of == type::literal && to == type::date)
    from.evaluate = make_constant(type::literal, spelt_day(to_text(from.evaluate({})))).evaluate;
  const converter to_type{from, to, zone_};
  std::function<value(const row&)> evaluate;
  if (const auto* column = from.evaluate.target<column_reader>())
    evaluate = [read = *column, to_type](const row& in) { return to_type(read.in_place(in)); };
  else
    evaluate = [read = std::move(from.evaluate), to_type](const row& in) { return to_type(read(in)); };
  return folded({to, std::move(evaluate), from.is_constant, from.position, std::move(from.label)});
}

} // namespace pessoa::sql
