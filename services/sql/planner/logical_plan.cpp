#include "services/sql/planner/logical_plan.hpp"

#include "schema/base/assert.hpp"

#include <algorithm>

namespace pessoa::sql {

logical_plan& wrap(logical_plan& input, logical_plan::kind of) {
  logical_plan out{of, input.position};
  out.follows_comma = input.follows_comma;
  out.may_cross = input.may_cross;
  out.inputs.push_back(std::move(input));
  return input = std::move(out);
}

void add_filter(logical_plan& input, std::vector<syntax> conditions) {
  if (!conditions.empty()) wrap(input, logical_plan::kind::filter).conditions = std::move(conditions);
}

logical_plan make_join(logical_plan left, logical_plan right, join_kind kind,
                       std::vector<syntax> conditions) {
  PESSOA_ASSERT(kind != join_kind::right && kind != join_kind::cross);
  auto out = std::move(wrap(left, logical_plan::kind::join));
  out.inputs.push_back(std::move(right));
  out.join = kind;
  out.conditions = std::move(conditions);
  return out;
}

producers producers_of(const logical_plan& node) {
  using enum logical_plan::kind;
  producers out;
  if (node.of == scan) out.insert(node.source);
  for (const auto* definitions : {&node.columns, &node.results, &node.window})
    for (const auto& each : *definitions)
      if (node.of != top || definitions != &node.columns) out.insert(each.column.source);
  if (node.of == aggregate || node.of == union_all) return out;
  for (size_t i = 0; i < (node.is_join(join_kind::mark) ? 1 : node.inputs.size()); ++i)
    out.merge(producers_of(node.inputs[i]));
  return out;
}

producers producers_of(const syntax& expression) {
  producers out;
  for_each_part(expression, [&out](const syntax& part) {
    if (part.is_reference()) out.insert(part.source);
  });
  return out;
}

producers free_producers_of(const logical_plan& subquery) {
  producers read, own;
  for_each_operator(subquery, [&](const logical_plan& node) {
    own.merge(producers_of(node));
    for_each_expression(node, [&read](const syntax& each) { read.merge(producers_of(each)); });
  });
  std::erase_if(read, [&own](size_t each) { return own.contains(each); });
  return read;
}

bool reads_any(const syntax& expression, const producers& among) {
  return contains(expression, [&among](const syntax& part) {
    return part.is_reference() && among.contains(part.source);
  });
}

bool reads_only(const syntax& expression, const producers& among) {
  return std::ranges::includes(among, producers_of(expression));
}

std::optional<size_t> find_key_operand(const syntax& condition, const producers& first,
                                       const producers& second) {
  if (!condition.is_operation("=") && !condition.is_operation(planned_operation::identical))
    return std::nullopt;
  const auto is_of = [](const syntax& operand, const producers& side) {
    return reads_any(operand, side) && reads_only(operand, side) && !contains(operand, reads_clock);
  };
  for (size_t i = 0; i < 2 && condition.arguments.size() == 2; ++i)
    if (is_of(condition.arguments[i], first) && is_of(condition.arguments[1 - i], second)) return i;
  return std::nullopt;
}

syntax operation_of(std::string name, std::vector<syntax> arguments) {
  const auto position = arguments.at(0).position;
  return {syntax::kind::operation, std::move(name), std::move(arguments), position};
}

syntax call_of(std::string name, std::vector<syntax> arguments, size_t position) {
  return {syntax::kind::call, std::move(name), std::move(arguments), position};
}

} // namespace pessoa::sql
