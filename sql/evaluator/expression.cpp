#include "sql/evaluator/expression.hpp"

#include "sql/evaluator/operators.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

// An error in a constant is the statement's, and would otherwise make every record bad.
expression folded(expression of) {
  if (!of.is_constant) return of;
  try {
    auto out = make_constant(of.of, of.evaluate({}));
    out.position = of.position;
    return out;
  } catch (const data_error& e) {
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

} // namespace

expression make_constant(type of, value constant) {
  return {of, [constant = std::move(constant)](const row&) { return constant; }, true};
}

expression make_column(type of, size_t source, size_t slot, std::string label) {
  auto read = [source, slot](const row& in) { return in[source] != nullptr ? in[source][slot] : value{}; };
  return {.of = of, .evaluate = read, .label = std::move(label)};
}

bool all_hold(const expressions& conditions, const row& in) {
  return std::ranges::all_of(conditions, [&in](const auto& each) { return each.holds(in); });
}

value converter::operator()(const value& from) const {
  try {
    return convert(from, to, zone);
  } catch (const data_error& e) {
    if (label.empty()) throw;
    throw data_error{label + ": " + e.what()};
  }
}

expression expression_compiler::compile(const syntax& node) const {
  auto out = resolve_(node);
  if (!out) {
    expressions arguments;
    for (const auto& each : node.arguments)
      arguments.push_back(compile(each));
    const bool is_constant = std::ranges::all_of(arguments, &expression::is_constant);
    out = compile_node(node, std::move(arguments), *this);
    out->is_constant = is_constant;
  }
  out->position = node.position;
  return folded(std::move(*out));
}

expression expression_compiler::coerce(expression from, type to) const {
  if (from.of == to || !is_typed(to)) return from;
  if (is_typed(from.of) && !(is_number(from.of) && is_number(to)))
    throw refusal{from.position, "this is " + name_of(from.of) + ", where " + name_of(to) + " is needed",
                  to == type::boolean ? "compare it with something, as in amount > 0"
                                      : "cast it, as in (x)::" + name_of(to)};
  if (from.of == type::literal && to != type::text && to_text(from.evaluate({})).empty())
    throw refusal{from.position, "'' is not " + name_of(to), "write NULL, or test with IS NULL"};
  auto evaluate = [read = std::move(from.evaluate),
                   to_type = converter{to, zone_, from.label}](const row& in) { return to_type(read(in)); };
  return folded({to, std::move(evaluate), from.is_constant, from.position, std::move(from.label)});
}

} // namespace pessoa::sql
