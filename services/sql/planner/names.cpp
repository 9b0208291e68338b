#include "services/sql/planner/names.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "services/sql/evaluator/aggregate.hpp"
#include "services/sql/planner/name_scope.hpp"

#include <algorithm>
#include <charconv>
#include <tuple>

namespace pessoa::sql {

namespace {

using enum syntax::kind;

// Each reference to the select list copies an item of it.
constexpr size_t references_max = 100;

const std::string* bare_name(const syntax& node) {
  return node.of == column && !node.column_id && node.path.size() == 1 ? &node.path.front().name : nullptr;
}

void name_results(query_syntax& of, bool is_stored) {
  for (auto& item : of.select)
    if (!item.alias && item.value.of != star) item.alias = default_name(item.value);
  std::vector<std::string> taken;
  for (auto& item : of.select) {
    if (item.value.of == star) continue;
    const auto name = item.stored_as.value_or(*item.alias);
    item.stored_as = unique_name(name.empty() ? "?column?" : name, taken);
    if (is_stored && item.stored_as != name)
      throw refusal{item.value.position,
                    name.empty() ? "this result has no name" : "two results have the name " + describe(name),
                    "give it one with AS, as in amount * 2 AS doubled"};
    taken.push_back(*item.stored_as);
  }
}

// -- references to the select list ---

const syntax& item_at(const query_syntax& of, const syntax& position) {
  size_t index = 0;
  const auto& digits = position.name;
  const auto* end = std::from_chars(digits.data(), digits.data() + digits.size(), index).ptr;
  if (position.of != number || end != digits.data() + digits.size() || index < 1 || index > of.select.size())
    throw refusal{position.position, "this constant is no position in the select list",
                  "name a column, without single quotes, or count the list's items from 1"};
  for (size_t i = 0; i < index; ++i)
    if (of.select[i].value.of == star)
      throw refusal{position.position, "the columns of * have no positions", "name the column"};
  return of.select[index - 1].value;
}

const syntax* item_named(const query_syntax& of, const syntax& reference) {
  const syntax* found = nullptr;
  for (const auto& item : of.select) {
    if (bare_name(reference) == nullptr || item.alias != *bare_name(reference)) continue;
    if (found != nullptr && to_text(*found) != to_text(item.value))
      throw refusal{reference.position, "two results have the name " + describe(*item.alias),
                    "rename one with AS"};
    found = &item.value;
  }
  return found;
}

// The column inside `item` that `name` would mean as an input column, with its qualifier if it has one.
const syntax* input_named(const query_syntax& of, const syntax& item, const std::string& name) {
  auto is_qualifier = [&of](const path_step& step) {
    return std::ranges::any_of(of.sources, [&step](const auto& each) {
      return lower_case(alias_of(each)) == lower_case(step.name);
    });
  };
  const syntax* found = nullptr;
  contains(item, [&](const syntax& node) {
    const auto& path = node.path;
    if (node.of == column && path.back().name == name
        && (path.size() == 1 || (path.size() == 2 && is_qualifier(path[0]))))
      found = &node;
    return found != nullptr;
  });
  return found;
}

// In GROUP BY, PostgreSQL prefers an input column to an alias. Members are not declared, so a name counts as one if the
// aliased item reads it, or could not be grouped by. It runs while only AS has given names.
void substitute_groups(query_syntax& of, const std::function<bool(const std::string&)>& is_input) {
  for (auto& key : of.group_by)
    if (key.of == number || key.of == string) {
      key = item_at(of, key);
    } else if (const auto* item = item_named(of, key);
               item != nullptr && !contains(*item, is_aggregate) && !is_input(*bare_name(key))) {
      const auto* input = input_named(of, *item, *bare_name(key));
      auto alias = input != nullptr ? std::string{} : *bare_name(key);
      key = input != nullptr ? *input : *item;
      key.group_alias = std::move(alias);
    }
}

void substitute_order(query_syntax& of) {
  const auto substitute = [&of](syntax& key) {
    if (key.of == number || key.of == string)
      key = item_at(of, key);
    else if (const auto* item = item_named(of, key))
      key = *item;
  };
  for (auto& each : of.order_by)
    substitute(each.value);
  std::ranges::for_each(of.distinct_on, substitute);
}

void mark_window_bounds(syntax& node) {
  if (const auto* name = bare_name(node);
      name != nullptr && (*name == "window_start" || *name == "window_end"))
    node = {window_bound, *name, {}, node.position};
  if (!is_aggregate(node) && !is_window(node)) std::ranges::for_each(node.arguments, mark_window_bounds);
}

void resolve_window_bounds(query_syntax& of) {
  if (std::ranges::none_of(of.group_by, is_window)) return;
  for (auto& item : of.select)
    mark_window_bounds(item.value);
  for (auto& item : of.order_by)
    mark_window_bounds(item.value);
  if (of.having) mark_window_bounds(*of.having);
  for (auto& key : of.group_by)
    if (bare_name(key) != nullptr) mark_window_bounds(key);
  std::erase_if(of.group_by, [](const syntax& key) { return key.of == window_bound; });
}

} // namespace

void resolve_results(query_syntax& of, bool is_stored,
                     const std::function<bool(const std::string&)>& is_input) {
  if (of.group_by.size() + of.order_by.size() + of.distinct_on.size() > references_max)
    throw refusal{0, joined("GROUP BY and ORDER BY have more than ", references_max, " items"), "use fewer"};
  substitute_groups(of, is_input);
  name_results(of, is_stored);
  substitute_order(of);
  resolve_window_bounds(of);
}

void resolve_names(statement& of, bool is_stored, const descriptions_by_topic& descriptions) {
  resolve_results(of, is_stored, [](const std::string&) { return false; });
  name_scope known{of.sources};
  for (size_t i = 0, first = 0; i < of.sources.size(); ++i) {
    auto& source = of.sources[i];
    const auto found = descriptions.find(source.topic);
    known.add_topic(source, i, found != descriptions.end() ? found->second.get() : nullptr);
    source.alias = alias_of(source);
    if (source.follows_comma) first = i;
    if (!source.using_names.empty()) source.condition = known.merge_columns(source, first, i);
  }
  for_each_clause(of, [&known](syntax& clause) {
    if (clause.of != star) known.resolve(clause);
  });
  for (auto& item : std::exchange(of.select, {})) {
    item.alias = item.stored_as;
    if (item.value.of != star)
      of.select.push_back(std::move(item));
    else
      for (auto& each : known.expand(item.value))
        of.select.push_back({std::move(each.value)});
  }
}

bool are_same(const syntax& a, const syntax& b) {
  if (a.of != b.of) return false;
  if (a.column_id || b.column_id) return a.column_id == b.column_id;
  if (a.reads_record()) return to_text(a) == to_text(b);
  return std::tie(a.name, a.is_distinct, a.has_filter, a.order, a.has_over, a.query)
             == std::tie(b.name, b.is_distinct, b.has_filter, b.order, b.has_over, b.query)
         && std::ranges::equal(a.arguments, b.arguments, are_same);
}

std::vector<const syntax*> clauses_of(const query_syntax& query) {
  std::vector<const syntax*> out;
  for_each_clause(query, [&out](const syntax& clause) { out.push_back(&clause); });
  return out;
}

bool is_window(const syntax& node) {
  return node.of == call && (node.name == "tumble" || node.name == "hop" || node.name == "session");
}

bool is_merged_into(const syntax& member, const syntax& merged) {
  return merged.is_operation("using") && std::ranges::any_of(merged.arguments, [&member](const syntax& each) {
           return are_same(each, member);
         });
}

std::string default_name(const syntax& node) {
  if (node.of == cast) return default_name(node.arguments.front());
  if (node.of == call || node.of == header) return node.name;
  if (node.of == subquery && node.name == "exists") return node.name;
  if (node.of == subquery && node.name == "scalar" && !node.query->select.empty()) {
    const auto& item = node.query->select.front();
    return item.alias.value_or(default_name(item.value));
  }
  std::string name;
  for (const auto& step : node.path)
    if (!step.index) name = step.name;
  return name;
}

std::string unique_name(const std::string& name, const std::vector<std::string>& taken) {
  auto out = name;
  for (size_t suffix = 2; std::ranges::count(taken, out) > 0; ++suffix)
    out = name + "_" + std::to_string(suffix);
  return out;
}

uint32_t sources_of(const syntax& node) {
  uint32_t out = node.reads_record() ? 1U << node.source : 0;
  for (const auto& each : node.arguments)
    out |= sources_of(each);
  return out;
}

} // namespace pessoa::sql
