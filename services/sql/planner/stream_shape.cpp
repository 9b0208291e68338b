#include "services/sql/planner/stream_shape.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "services/sql/planner/joins.hpp"
#include "services/sql/planner/names.hpp"
#include "services/sql/planner/operator_plan.hpp"

#include <algorithm>
#include <ranges>

namespace pessoa::sql {

namespace {

using node_kind = logical_plan::kind;

// Null if the results are not made of one.
const logical_plan* find_aggregate(const logical_plan& node) {
  if (node.of == node_kind::map || node.of == node_kind::filter) return find_aggregate(node.inputs.front());
  return node.of == node_kind::aggregate ? &node : nullptr;
}

bool is_lookup(const logical_plan& join, const plan& of) {
  const auto& table = join.inputs.back();
  const auto left = producers_of(join.inputs.front()), right = producers_of(table);
  return (join.join == join_kind::inner || join.join == join_kind::left) && !join.subquery
         && table.of == node_kind::scan && of.sources[table.source].is_table
         && std::ranges::count(of.sources, false, &source_plan::is_table) == 1
         && std::ranges::any_of(join.conditions, [&](const syntax& each) {
              return each.is_operation("=") && find_key_operand(each, left, right);
            });
}

bool gives_rows_at_once(const logical_plan& node, const plan& of) {
  const auto holds = [&of](const logical_plan& input) { return gives_rows_at_once(input, of); };
  if (node.of == node_kind::scan) return !of.sources[node.source].is_table;
  if (node.of == node_kind::join) return is_lookup(node, of) && holds(node.inputs.front());
  return std::ranges::contains(
             std::array{node_kind::filter, node_kind::map, node_kind::unnest, node_kind::union_all}, node.of)
         && std::ranges::all_of(node.inputs, holds);
}

void replace_column(syntax& in, size_t column, const syntax& value) {
  if (in.of == syntax::kind::computed && in.column_id == column) {
    in = value;
    return;
  }
  for (auto& each : in.arguments)
    replace_column(each, column, value);
}

// A record has one time, also if it gives no row. False: the time depends on an element or on a joined row.
bool trace_time(const logical_plan& node, syntax time, stream_shape& out) {
  if (node.of == node_kind::scan) {
    if (!reads_only(time, {node.source})
        || contains(time, [](const syntax& each) { return each.of == syntax::kind::computed; }))
      return false;
    for_each_part(time, [](syntax& part) { part.column_id.reset(); });
    out.window_times[node.source] = std::move(time);
    return true;
  }
  if (node.of == node_kind::union_all)
    return std::ranges::all_of(std::views::iota(size_t{0}, node.inputs.size()), [&](size_t branch) {
      auto own = time;
      for (const auto& each : node.columns)
        replace_column(own, each.id(), each.value.arguments.at(branch));
      return trace_time(node.inputs[branch], std::move(own), out);
    });
  if (node.of == node_kind::map)
    for (const auto& each : node.columns | std::views::reverse)
      replace_column(time, each.id(), each.value);
  return trace_time(node.inputs.front(), std::move(time), out);
}

// A result replaces the earlier one with its key, so no two groups may share that, and a tombstone needs it too.
bool names_group(const logical_plan& tree, syntax key) {
  const auto* node = &tree;
  bool is_filtered = false;
  for (; node->of != node_kind::aggregate; node = &node->inputs.front()) {
    is_filtered = is_filtered || node->of == node_kind::filter;
    for (const auto& each : node->columns | std::views::reverse)
      replace_column(key, each.id(), each.value);
  }
  while (key.is_operation(planned_operation::result))
    key = syntax{key.arguments.front()};
  if (node->columns.empty())
    return !is_filtered
           && !contains(key, [](const syntax& each) { return each.of == syntax::kind::computed; });
  return node->columns.size() == 1 && key.of == syntax::kind::computed
         && key.column_id == node->columns.front().id();
}

// As without a tree, the conditions may change.
std::string define_groups(const logical_plan& aggregate, const plan& of) {
  std::string columns;
  for_each_operator(aggregate.inputs.front(), [&columns](const logical_plan& node) {
    for (const auto& each : node.columns)
      columns += joined(each.column.name, '=', to_text(each.value), ';');
  });
  auto out = joined(define_inputs(of), "; nested columns ", crc32c(as_bytes(columns)), "; group by");
  for (const auto& each : aggregate.columns)
    out += joined(' ', to_text(each.value), " as ", each.column.name);
  if (!aggregate.window.empty()) out += "; time " + to_text(aggregate.window.front().value.arguments.front());
  out += "; aggregates";
  for (const auto& each : aggregate.results)
    out += ' ' + to_text(each.value);
  return out;
}

} // namespace

std::optional<stream_shape> find_stream_shape(const logical_plan& tree, const plan& of,
                                              const std::optional<syntax>& key) {
  const auto* aggregate = find_aggregate(tree);
  if (of.sources.front().is_table
      || !gives_rows_at_once(aggregate != nullptr ? aggregate->inputs.front() : tree, of))
    return std::nullopt;
  stream_shape out;
  if (aggregate == nullptr) return out;
  const auto keeps_values = [](const column_definition& each) { return keeps_values_of_rows(each.value); };
  if (aggregate->is_distinct || std::ranges::any_of(aggregate->results, keeps_values)
      || std::ranges::any_of(aggregate->columns, &column_definition::is_dependent))
    return std::nullopt;
  if (key && aggregate->window.empty() && !names_group(tree, *key)) return std::nullopt;
  if (const auto& window = aggregate->window;
      !window.empty()
      && (window.front().value.arguments.empty()
          || !trace_time(aggregate->inputs.front(), window.front().value.arguments.front(), out)))
    return std::nullopt;
  out.definition = define_groups(*aggregate, of);
  return out;
}

void split_at_groups(const logical_plan& tree, const stream_shape& shape, tree_plan& compiled, plan& out) {
  const auto* node = find_aggregate(tree);
  if (node == nullptr) return;
  auto& behind = compiled.behind_groups;
  while (behind.empty() || !std::holds_alternative<aggregate_plan>(behind.front().of)) {
    auto input = std::move(compiled.root.inputs.front());
    compiled.root.inputs.clear();
    behind.insert(behind.begin(), std::exchange(compiled.root, std::move(input)));
  }
  const auto& aggregate = std::get<aggregate_plan>(behind.front().of);
  auto& grouping =
      out.grouping.emplace(grouping_plan{.window = aggregate.window, .definition = shape.definition});
  for (size_t i = 0; i < aggregate.keys.size(); ++i) {
    grouping.keys.push_back(aggregate.keys[i].value);
    grouping.key_texts.push_back(to_text(node->columns[i].value));
    grouping.key_names.push_back(node->columns[i].column.name);
  }
  if (grouping.window) grouping.key_names.push_back(unique_name("window_start", grouping.key_names));
  for (size_t i = 0; i < aggregate.totals.size(); ++i)
    grouping.totals.push_back({aggregate.totals[i].of, i, to_text(node->results[i].value)});
}

} // namespace pessoa::sql
