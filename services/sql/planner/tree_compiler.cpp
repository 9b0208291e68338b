#include "services/sql/planner/tree_compiler.hpp"

#include "services/sql/evaluator/composites.hpp"
#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/evaluator/json_values.hpp"
#include "services/sql/evaluator/operators.hpp"
#include "services/sql/planner/group_scope.hpp"
#include "services/sql/planner/join_conditions.hpp"
#include "services/sql/planner/pruning.hpp"
#include "services/sql/planner/tree_expressions.hpp"
#include "services/sql/planner/windows.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

// The fate of an operator's rows on their way to the results.
struct row_use {
  bool shows_order = true;
  bool may_end_early = false;
};

std::vector<const syntax*> expressions_in(const logical_plan& tree) {
  std::vector<const syntax*> out;
  for_each_operator(tree, [&out](const logical_plan& node) {
    for_each_expression(node, [&out](const syntax& each) { out.push_back(&each); });
    for (const auto& each : node.columns)
      if (each.compared_with) out.push_back(&*each.compared_with);
  });
  return out;
}

row_context context_of(const logical_plan& node) {
  const auto [records, group] = names_of_rows(node);
  row_context out;
  for (const auto& each : records)
    out.records.push_back(*each.column_id);
  if (group) out.group.emplace();
  for (const auto& each : group.value_or(std::vector<syntax>{}))
    out.group->emplace_back(each.name, *each.column_id);
  return out;
}

row_use use_of_input(const logical_plan& node, size_t input, row_use above) {
  using enum logical_plan::kind;
  if (node.of == join)
    return {above.shows_order && (input == 0 || node.join != join_kind::mark),
            above.may_end_early && input == 0};
  if (node.of == top && node.order.empty())
    return {true, node.columns.empty() && (node.rank_max || above.may_end_early)};
  if (node.of == top) return {false, false};
  if (node.of != aggregate || node.is_distinct) return above;
  return {std::ranges::any_of(
              node.results,
              [](const auto& each) { return each.value.name.ends_with("_agg") && each.value.order.empty(); }),
          false};
}

// As in a comparison, a field without a description takes the type of a described number beside it.
void read_fields_as_numbers(expressions& alternatives) {
  if (std::ranges::none_of(alternatives,
                           [](const expression& each) { return family_of(each) == type_family::number; }))
    return;
  for (auto& each : alternatives)
    if (each.of == type::member && !each.described)
      each.described = std::make_shared<const types::data_type>(types::data_type{types::data_kind::decimal});
}

class tree_compiler {
public:
  tree_compiler(const logical_plan& tree, const plan_options& options, plan& out)
      : plan_(out), scope_(expressions_in(tree), options, out), compiler_(scope_.compiler()) {}

  operator_plan run(const logical_plan& tree, const std::vector<syntax>& results, expressions& typed_results,
                    const std::map<size_t, syntax>& window_times) {
    auto out = compile(tree, {});
    for (const auto& [source, time] : window_times)
      plan_.sources[source].window_time = compiler_.compile_as(time, type::timestamp);
    for (const auto& each : results)
      typed_results.push_back(each.of == syntax::kind::star ? expression{} : scope_.compile_any(each));
    scope_.finish(plan_);
    for_each_operator(tree, [this](const logical_plan& node) {
      if (node.of == logical_plan::kind::scan && plan_.ends) find_only_keys(node.conditions, plan_);
    });
    return out;
  }

private:
  operator_plan compile(const logical_plan& node, row_use use) {
    operator_plan out{.columns = node.needed, .context = context_of(node), .shows_order = use.shows_order};
    for (size_t i = 0; i < node.inputs.size(); ++i)
      out.inputs.push_back(compile(node.inputs[i], use_of_input(node, i, use)));
    switch (node.of) {
      using enum logical_plan::kind;
    case scan:
      out.of = compile_scan(node, use);
      break;
    case one_row:
      break;
    case outer_rows:
      out.of = compile_outer_rows(node);
      break;
    case filter:
      out.of = filter_plan{compile_conditions(node.conditions)};
      break;
    case clock_filter:
      out.of = scope_.compile_clock_filter(node.conditions.front());
      break;
    case map:
      out.of = compile_map(node);
      break;
    case unnest:
      out.of = compile_unnest(node);
      break;
    case union_all:
      out.of = compile_union(node);
      break;
    case join:
      out.of = compile_join(node);
      break;
    case aggregate:
      out.of = compile_aggregate(node);
      break;
    case top:
      out.of = compile_top(node);
    }
    return out;
  }

  [[nodiscard]] expressions compile_conditions(const std::vector<syntax>& conditions) const {
    expressions out;
    for (const auto& each : conditions)
      out.push_back(compiler_.compile_as(each, type::boolean));
    return out;
  }

  // The reader tests the conditions on its own columns.
  scan_plan compile_scan(const logical_plan& node, row_use use) {
    auto conditions = node.conditions;
    for (auto& each : conditions)
      for_each_part(each, [](syntax& part) { part.column_id.reset(); });
    auto& source = plan_.sources[node.source];
    source.filter = compile_conditions(conditions);
    source.may_end_early = use.may_end_early && !source.is_table;
    scan_plan out{node.source};
    for (const auto column : node.needed)
      if (column != node.source) out.slots.emplace_back(scope_.slot_of(column), column);
    return out;
  }

  outer_rows_plan compile_outer_rows(const logical_plan& node) {
    outer_rows_plan out{*node.subquery};
    for (const auto& each : node.columns) {
      scope_.define(each, compiler_.compile(each.value));
      out.copies.emplace_back(*each.value.column_id, each.id());
    }
    return out;
  }

  map_plan compile_map(const logical_plan& node) {
    map_plan out;
    for (const auto& each : node.columns) {
      out.columns.push_back({each.id(), scope_.compile_column(each)});
      scope_.define(each, out.columns.back().value);
    }
    return out;
  }

  unnest_plan compile_unnest(const logical_plan& node) {
    const auto &element = node.columns.front(), &position = node.results.front();
    auto list = compiler_.compile(element.value.arguments.front());
    const bool has_array = is_array(list);
    for (const auto& each : list.members)
      each->is_read_as_json = true;
    const auto kind = list.described ? list.described->kind : types::data_kind::json;
    const bool flattens = element.value.name == "unnest" || has_array,
               gives_text = element.value.name.ends_with("_text");
    if (is_typed(list.of) || (!has_array && kind != types::data_kind::list && kind != types::data_kind::json))
      throw refusal{list.position,
                    element.value.name + " takes a list, and this is "
                        + (list.described ? types::to_string(*list.described) : name_of(list.of)),
                    "name a column that holds an array; cast text that holds JSON with ::json"};
    auto element_type = element_type_of(list), described = flattens ? element_type : nullptr;
    if (!flattens && kind == types::data_kind::list)
      described = {list.described, &list.described->parts.at(0).type};
    if (gives_text)
      scope_.define(element, {.of = type::text});
    else
      scope_.define_as(element, scope_.compile_elements(element, list, flattens, std::move(described)));
    scope_.define(position, {.of = type::bigint});
    return {std::move(list), element.id(), position.id(),          node.join == join_kind::left,
            gives_text,      flattens,     std::move(element_type)};
  }

  union_plan compile_union(const logical_plan& node) {
    union_plan out{std::vector<std::vector<computed_column>>(node.inputs.size()), node.results.front().id()};
    for (const auto& column : node.columns) {
      expressions alternatives;
      for (const auto& each : column.value.arguments)
        alternatives.push_back(scope_.compile_any(each));
      read_fields_as_numbers(alternatives);
      const auto choice = choice_among(alternatives, compiler_);
      for (const auto& member : column.is_dependent ? choice.members : member_uses{})
        member->choice = choice.members.front().get();
      scope_.define(column, choice);
      for (size_t i = 0; i < alternatives.size(); ++i)
        out.branches[i].push_back({column.id(), std::move(alternatives[i])});
    }
    return out;
  }

  [[nodiscard]] const source_plan* source_of(const logical_plan& input) const {
    return input.of == logical_plan::kind::scan ? &plan_.sources[input.source] : nullptr;
  }

  join_plan compile_join(const logical_plan& node) {
    join_plan out{.kind = node.join, .subquery = node.subquery};
    const auto left = producers_of(node.inputs.front()), right = producers_of(node.inputs.back());
    size_t streams = 0;
    for (size_t side = 0; side < 2; ++side) {
      const auto* source = source_of(node.inputs[side]);
      out.names[side] = source == nullptr
                            ? "the rows of a join"
                            : (source->is_table ? "the table " : "the joined stream ") + source->topic;
      streams += source != nullptr && !source->is_table ? 1 : 0;
    }
    auto conditions = node.conditions;
    const auto sides_of = [&](const syntax& each) {
      return (reads_any(each, left) ? 1U : 0U) | (reads_any(each, right) ? 2U : 0U);
    };
    if (streams == 2 && node.join != join_kind::mark)
      out.time_bound = find_time_bound(conditions, sides_of, compiler_);
    if (!plan_.ends || node.join == join_kind::full) out.time_bound.reset();
    for (const auto& each : conditions) {
      const auto first = find_key_operand(each, left, right);
      if (!first || !add_key(out, each, *first))
        out.conditions.push_back(compiler_.compile_as(each, type::boolean));
    }
    if (plan_.takes_records) index_table(node);
    if (node.join == join_kind::mark) {
      out.mark = node.results.front().id();
      scope_.define(node.results.front(), {.of = type::boolean});
    }
    return out;
  }

  // The table is read apart from the tree, so its keys read its own columns.
  void index_table(const logical_plan& join) {
    auto& table = plan_.sources[join.inputs.back().source];
    table.is_left_join = join.join == join_kind::left;
    for (const auto& each : join.conditions)
      if (const auto first =
              find_key_operand(each, producers_of(join.inputs.front()), producers_of(join.inputs.back()))) {
        auto own = each.arguments[1 - *first];
        for_each_part(own, [](syntax& part) { part.column_id.reset(); });
        auto keys = compile_keys(own, each.arguments[*first], compiler_);
        table.keys.push_back(std::move(keys.first));
        table.probe_keys.push_back(std::move(keys.second));
      }
  }

  // Returns whether equal keys prove the condition. Those of members are coarser than their equality.
  bool add_key(join_plan& to, const syntax& condition, size_t left_operand) {
    const auto &left = condition.arguments[left_operand], &right = condition.arguments[1 - left_operand];
    if (condition.is_operation(planned_operation::identical)) {
      to.keys[0].push_back({scope_.compile_any(left), true});
      to.keys[1].push_back({scope_.compile_any(right), true});
      return true;
    }
    auto keys = compile_keys(right, left, compiler_);
    const bool is_proof = is_typed(keys.first.of) && keys.first.of != type::text;
    to.keys[0].push_back({std::move(keys.second)});
    to.keys[1].push_back({std::move(keys.first)});
    return is_proof;
  }

  key_plan compile_key(const column_definition& key) const {
    if (key.is_exact || key.is_dependent) return {scope_.compile_any(key.value), true};
    if (!key.compared_with) return {as_key(scope_.compile_any(key.value), compiler_)};
    auto keys = compile_keys(key.value, *key.compared_with, compiler_);
    return {keys.has_type ? std::move(keys.first) : as_key(std::move(keys.first), compiler_)};
  }

  // It must not tell rows apart whose stars are equal by value.
  key_plan compile_part_of_star(const column_definition& key) const {
    auto part = scope_.compile_any(key.value);
    return {family_of(part) != type_family::none ? as_key(std::move(part), compiler_)
                                                 : with_composite_keys(std::move(part), compiler_)};
  }

  aggregate_plan compile_aggregate(const logical_plan& node) {
    aggregate_plan out{.is_distinct = node.is_distinct};
    for (const auto& each : node.columns) {
      out.keys.push_back(node.is_distinct && each.is_dependent ? compile_part_of_star(each)
                                                               : compile_key(each));
      out.key_columns.push_back(each.id());
      scope_.define_as(each, key_column(out.keys.back().value, each.id()));
    }
    if (!node.window.empty()) {
      out.window = compile_window(node.window.front().value, compiler_, plan_.is_view(), plan_.warnings);
      out.window_start = node.window.front().id();
      out.window_end = node.window.back().id();
      for (const auto& each : node.window)
        scope_.define(each, {.of = type::timestamp});
    }
    for (const auto& each : node.results) {
      out.totals.push_back({each.id(), {each.value, compiler_}});
      scope_.define_as(each, total_column(out.totals.back().of, 0, each.id(), each.column.name));
    }
    return out;
  }

  top_plan compile_top(const logical_plan& node) {
    if (!plan_.ends && !node.rank_max)
      throw refusal{node.position,
                    node.results.empty() ? "OFFSET needs LIMIT in a continuous query"
                                         : "a continuous query needs a bound on a rank",
                    node.results.empty()
                        ? "add LIMIT, or run it as a SELECT that ends"
                        : "write SELECT * FROM (SELECT ..., row_number() OVER (...) AS place FROM ...) s "
                          "WHERE place <= 10"};
    top_plan out{.offset = node.offset, .rank_max = node.rank_max.value_or(UINT64_MAX)};
    for (const auto& each : node.columns)
      out.keys.push_back(compile_key(each));
    for (const auto& each : node.order)
      out.order.add(compiler_.compile(each.value), each.order, plan_.zone);
    for (const auto& each : node.results) {
      using enum top_plan::ranking;
      out.by = each.value.name == "row_number" ? row_number : each.value.name == "rank" ? rank : dense_rank;
      out.rank_column = each.id();
      scope_.define(each, {.of = type::bigint});
    }
    return out;
  }

  plan& plan_;
  tree_expressions scope_;
  const expression_compiler& compiler_;
};

} // namespace

operator_plan compile_tree(const logical_plan& tree, const plan_options& options, plan& out,
                           const std::vector<syntax>& results, expressions& typed_results,
                           const std::map<size_t, syntax>& window_times) {
  return tree_compiler{tree, options, out}.run(tree, results, typed_results, window_times);
}

} // namespace pessoa::sql
