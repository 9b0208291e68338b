#include "services/sql/planner/pruning.hpp"

#include <algorithm>
#include <ranges>

namespace pessoa::sql {

namespace {

// The producer of each, by its number.
using column_set = std::map<size_t, size_t>;

void add_columns(column_set& to, const syntax& expression) {
  for_each_part(expression, [&to](const syntax& part) {
    if (part.is_reference()) to.emplace(part.column_id.value(), part.source);
  });
}

void add_names(column_set& to, const logical_plan& node) {
  const auto [records, group] = names_of_rows(node);
  for (const auto& each : group.value_or(records))
    add_columns(to, each);
}

void drop_unread(logical_plan& node, const column_set& needed) {
  using enum logical_plan::kind;
  const auto is_unread = [&needed](const column_definition& each) { return !needed.contains(each.id()); };
  if (node.of == map || node.of == union_all) std::erase_if(node.columns, is_unread);
  if (node.of != aggregate) return;
  std::erase_if(node.results, is_unread);
  std::erase_if(node.columns,
                [&](const column_definition& each) { return each.is_dependent && is_unread(each); });
}

void prune_below(logical_plan& node, column_set needed) {
  const auto own = producers_of(node);
  std::erase_if(needed, [&own](const auto& each) { return !own.contains(each.second); });
  drop_unread(node, needed);
  if (node.of == logical_plan::kind::map && node.columns.empty()) {
    node = logical_plan{std::move(node.inputs.front())};
    return prune_below(node, std::move(needed));
  }
  node.needed = std::ranges::to<std::vector>(needed | std::views::keys);
  for_each_expression(node, [&needed](const syntax& each) { add_columns(needed, each); });
  for (const auto& each : node.inputs)
    add_names(needed, each);
  if (node.of == logical_plan::kind::join && node.subquery)
    for_each_operator(node.inputs.back(), [&](const logical_plan& inner) {
      if (inner.of == logical_plan::kind::outer_rows && inner.subquery == node.subquery)
        for_each_expression(inner, [&needed](const syntax& each) { add_columns(needed, each); });
    });
  for (auto& each : node.inputs)
    prune_below(each, needed);
}

} // namespace

row_names names_of_rows(const logical_plan& node) {
  using enum logical_plan::kind;
  if (node.of == scan)
    return {{{.of = syntax::kind::computed, .source = node.source, .column_id = node.source}}};
  if (node.of == union_all) return {{node.results.front().column}};
  row_names out;
  if (node.of == aggregate) {
    out.group.emplace();
    for (const auto& each : node.columns)
      if (!each.is_dependent) out.group->push_back(each.column);
    if (!node.window.empty()) out.group->push_back(node.window.front().column);
    return out;
  }
  if (!node.inputs.empty()) out = names_of_rows(node.inputs.front());
  if (node.of == join && node.join != join_kind::mark)
    out.records.append_range(names_of_rows(node.inputs.back()).records);
  if (!out.records.empty()) out.group.reset();
  return out;
}

void prune(logical_plan& tree, const std::vector<syntax>& results) {
  column_set needed;
  for (const auto& each : results)
    add_columns(needed, each);
  prune_below(tree, std::move(needed));
}

} // namespace pessoa::sql
