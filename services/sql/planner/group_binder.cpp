#include "services/sql/planner/group_binder.hpp"

#include "services/sql/planner/group_scope.hpp"
#include "services/sql/planner/names.hpp"
#include "services/sql/planner/windows.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

void replace_by(syntax& node, const column_definition& column) {
  const auto position = node.position;
  (node = column.column).position = position;
}

std::string name_in_results(const query_syntax& query, const syntax& value, std::string otherwise) {
  for (const auto& item : query.select)
    if (item.stored_as && are_same(item.value, value)) return *item.stored_as;
  return otherwise;
}

} // namespace

bool have_key_of(const std::vector<const syntax*>& expressions, size_t source, const plan& of) {
  const auto have = [&](field::origin from, const member_path& path) {
    return std::ranges::any_of(expressions, [&](const syntax* each) {
      return each->of == syntax::kind::column && each->source == source && field_of(*each).from == from
             && field_of(*each).path == path;
    });
  };
  const auto& table = of.sources[source];
  if (!table.is_table) return false;
  if (have(field::origin::key, {})) return true;
  return table.description && table.description->key
         && std::ranges::all_of(*table.description->key, [&](const types::key_member& each) {
              if (have(field::origin::key_member, {{each.name}})) return true;
              return have(field::origin::member, {{each.column}});
            });
}

group_binder::group_binder(const query_syntax& resolved, producers grouped, column_registry& registry,
                           const plan& of)
    : query_(resolved), grouped_(std::move(grouped)), registry_(registry),
      plan_(of), aggregate_{logical_plan::kind::aggregate, resolved.position} {
  for (const auto& each : resolved.group_by) {
    if (!is_window(each)) {
      add_key(each);
      continue;
    }
    if (!aggregate_.window.empty()) refuse_second_window(each);
    aggregate_.window = {
        registry.define(
            each, name_in_results(resolved, {syntax::kind::window_bound, "window_start"}, "window_start")),
        registry.define({.position = each.position}, "window_end")};
  }
}

void group_binder::add_key(const syntax& key) {
  if (key.of == syntax::kind::star)
    throw refusal{key.position, "* stands on its own in the select list", "name a column, or write _value"};
  std::vector<std::string> taken;
  for (const auto& each : aggregate_.columns)
    taken.push_back(each.column.name);
  const auto name = name_in_results(query_, key, default_name(key));
  auto& added =
      aggregate_.columns.emplace_back(registry_.define(key, unique_name(name.empty() ? "key" : name, taken)));
  if (added.value.reads_record()) registry_.number(added.value);
}

const column_definition* group_binder::find_key(const syntax& node) const {
  for (const auto& each : aggregate_.columns)
    if (are_same(each.value, node)) return &each;
  for (const auto& each : aggregate_.columns)
    if (is_merged_into(node, each.value) || is_merged_into(each.value, node)) return &each;
  return nullptr;
}

// As in PostgreSQL, the key of a table determines its other columns.
bool group_binder::is_determined(const syntax& column) const {
  std::vector<const syntax*> keys;
  for (const auto& each : aggregate_.columns)
    keys.push_back(&each.value);
  return column.reads_record() && have_key_of(keys, column.source, plan_);
}

void group_binder::rewrite_column(syntax& column) {
  if (find_key(column) == nullptr) {
    if (!is_determined(column)) refuse_ungrouped(column, query_);
    auto& added = aggregate_.columns.emplace_back(registry_.define(column, to_text(column)));
    added.is_dependent = true;
    if (column.of == syntax::kind::star) registry_.note_star(added);
  }
  replace_by(column, *find_key(column));
}

void group_binder::rewrite(syntax& expression) {
  if (expression.of == syntax::kind::window_bound)
    return replace_by(expression, aggregate_.window[expression.name == "window_end" ? 1 : 0]);
  if (is_aggregate(expression)) {
    if (!producers_of(expression).empty() && !reads_any(expression, grouped_))
      throw refusal{expression.position, "this aggregate reads only columns of an enclosing query",
                    "compute it there, in a subquery in FROM"};
    auto& totals = aggregate_.results;
    auto known =
        std::ranges::find_if(totals, [&](const auto& each) { return are_same(each.value, expression); });
    if (known == totals.end())
      known = totals.insert(known, registry_.define(expression, to_text(expression)));
    return replace_by(expression, *known);
  }
  const bool may_be_key =
      contains(expression, [](const syntax& part) { return part.is_reference() || part.query; });
  if (const auto* key = may_be_key ? find_key(expression) : nullptr) return replace_by(expression, *key);
  if (!aggregate_.window.empty()) refuse_misnamed_bound(expression);
  if (expression.is_reference() && grouped_.contains(expression.source)) return rewrite_column(expression);
  for (auto& each : expression.arguments)
    rewrite(each);
}

void group_binder::rewrite(logical_plan& subquery) {
  for_each_operator(subquery, [this](logical_plan& node) {
    for_each_expression(node, [this](syntax& expression) {
      for_each_part(expression, [this](syntax& part) {
        if (part.is_reference() && grouped_.contains(part.source)) rewrite_column(part);
      });
    });
  });
}

} // namespace pessoa::sql
