// The part of the binder that replaces the subqueries of an expression by columns of joins.
#include "schema/base/joined.hpp"
#include "services/sql/evaluator/aggregate.hpp"
#include "services/sql/planner/binder.hpp"
#include "services/sql/planner/decorrelation.hpp"
#include "services/sql/planner/row_scope.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

syntax truth_constant(bool truth) { return {syntax::kind::boolean, truth ? "true" : "false"}; }

// All operands of a comparison with a subquery's row.
syntax compare_with_row(const syntax& node, const result_items& row) {
  std::vector<syntax> parts;
  for (size_t i = 0; i < row.size(); ++i)
    parts.push_back({syntax::kind::operation, node.name, {node.arguments[i], row[i].value}, node.position});
  return parts.size() == 1 ? parts.front() : operation_of("and", std::move(parts));
}

} // namespace

void binder::take_subqueries(syntax& expression, const name_scope& scope, bool is_filter,
                             pending_joins& out) {
  const bool passes_filter = is_filter && (expression.is_operation("and") || expression.is_operation("or"));
  for (auto& each : expression.arguments)
    take_subqueries(each, scope, passes_filter, out);
  if (!expression.query) return;
  if (expression.name == "exists")
    expression =
        take_existence(bind(*expression.query, &scope, use::subquery).rows, expression.position, out);
  else if (expression.name == "scalar")
    expression = take_scalar(expression, scope, out);
  else
    expression = take_comparison(expression, scope, is_filter, out);
}

syntax binder::take_existence(logical_plan subquery, size_t position, pending_joins& out) {
  return *out.emplace_back(std::move(subquery), registry_.add("exists", position)).mark;
}

bound_query binder::bind_compared(const syntax& node, const name_scope& scope) {
  auto out = bind(*node.query, &scope, use::subquery);
  const auto wanted = std::max<size_t>(node.arguments.size(), 1);
  if (!expand_stars(out.results) || out.results.size() != wanted)
    throw refusal{node.query->position,
                  joined("this subquery must have ", wanted, wanted == 1 ? " column" : " columns"),
                  "name each in its select list; json_build_object puts several values into one"};
  return out;
}

syntax binder::take_scalar(const syntax& node, const name_scope& scope, pending_joins& out) {
  auto [rows, results] = bind_compared(node, scope);
  auto column = results.front().value;
  if (!is_one_row_of_totals(rows)) {
    auto& totals = wrap(rows, logical_plan::kind::aggregate).results;
    totals.push_back(registry_.define(call_of(any_value_name, {column}, node.position), to_text(column)));
    totals.push_back(registry_.define(call_of("count", {}, node.position), "count(*)"));
    column = operation_of(planned_operation::only_value, {totals[0].column, totals[1].column});
  }
  column.position = node.position;
  out.push_back({std::move(rows)});
  return column;
}

// It is true if the comparison holds for a row. Otherwise it is NULL if the comparison is NULL for one.
syntax binder::take_comparison(const syntax& node, const name_scope& scope, bool is_filter,
                               pending_joins& out) {
  auto compared = bind_compared(node, scope);
  auto& holds = wrap(compared.rows, logical_plan::kind::filter).conditions;
  holds = conjuncts_of(compare_with_row(node, compared.results));
  auto has_match = take_existence(std::move(compared.rows), node.position, out);
  if (is_filter) return has_match;
  auto [rows, results] = bind_compared(node, scope);
  syntax is_unknown;
  if (node.arguments.size() > 1) {
    add_filter(rows, {operation_of("is null", {compare_with_row(node, results)})});
    is_unknown = take_existence(std::move(rows), node.position, out);
  } else { // two counts spare a comparison of all pairs
    auto& totals = wrap(rows, logical_plan::kind::aggregate).results;
    totals.push_back(registry_.define(call_of("count", {}, node.position), "count(*)"));
    totals.push_back(registry_.define(call_of("count", {results.front().value}, node.position), "count"));
    const auto &all = totals[0].column, &known = totals[1].column;
    is_unknown =
        operation_of("or", {operation_of("<", {known, all}),
                            operation_of("and", {operation_of("is null", node.arguments),
                                                 operation_of(">", {all, {syntax::kind::number, "0"}})})});
    out.push_back({std::move(rows)});
  }
  return operation_of("case", {has_match, truth_constant(true), is_unknown, {}, truth_constant(false)});
}

void binder::join_all(logical_plan& rows, pending_joins joins) {
  for (auto& [subquery, mark] : joins)
    if (mark)
      join_existence(rows, std::move(subquery), *mark, registry_);
    else
      join_totals(rows, std::move(subquery), registry_);
}

void binder::join_subqueries(logical_plan& rows, syntax& expression, const name_scope& scope,
                             bool is_filter) {
  pending_joins joins;
  take_subqueries(expression, scope, is_filter, joins);
  join_all(rows, std::move(joins));
}

// The conditions without subqueries come first, so that the joins get fewer rows.
void binder::add_conditions(logical_plan& rows, std::vector<syntax> conditions, const name_scope& scope) {
  const auto later = std::ranges::stable_partition(
      conditions, [](const syntax& each) { return !contains(each, has_query); });
  add_filter(rows, {conditions.begin(), later.begin()});
  for (auto& each : later) {
    join_subqueries(rows, each, scope, true);
    add_filter(rows, {std::move(each)});
  }
}

} // namespace pessoa::sql
