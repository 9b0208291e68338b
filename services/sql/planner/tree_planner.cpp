#include "services/sql/planner/tree_planner.hpp"

#include "services/sql/planner/binder.hpp"
#include "services/sql/planner/json_nulls.hpp"
#include "services/sql/planner/pruning.hpp"
#include "services/sql/planner/pushdown.hpp"
#include "services/sql/planner/read_columns.hpp"
#include "services/sql/planner/result_keys.hpp"
#include "services/sql/planner/result_tracer.hpp"
#include "services/sql/planner/stream_shape.hpp"
#include "services/sql/planner/tree_compiler.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

bool has_alias(const query_syntax& query, const char* name) {
  if (!query.branches.empty()) return has_alias(*query.branches.front(), name);
  const bool is_union =
      !query.sources.empty() && query.sources.front().query && query.sources.front().alias == "";
  return is_union ? has_alias(*query.sources.front().query, name)
                  : std::ranges::contains(query.select, name, &select_item::alias);
}

// The results that are no members of the value.
struct record_results {
  std::optional<syntax> key, time;
};

record_results take_record_results(const statement& of, result_items& results, plan& out) {
  const auto find = [&](const char* name) {
    return has_alias(of, name) ? std::ranges::find(results, name, &result_item::name) : results.end();
  };
  const auto take = [&](const char* name) -> std::optional<syntax> {
    const auto found = find(name);
    if (found == results.end()) return std::nullopt;
    auto value = found->value;
    results.erase(found);
    if (results.empty() || find(name) != results.end())
      throw refusal{value.position, std::string{"a result needs a value, and has at most one "} + name,
                    std::string{"to keep the value, write: *, x AS "} + name};
    return value;
  };
  record_results taken{take("_key"), take("_time")};
  const auto value = find("_value");
  if (value != results.end() && results.size() > 1)
    throw refusal{value->value.position, "AS _value gives the whole value, so no field can stand beside it",
                  "give this result another name, or leave the others out"};
  out.sets_key = taken.key.has_value();
  out.sets_time = taken.time.has_value();
  out.sets_value = value != results.end();
  return taken;
}

// Returns the columns of the keys. `usual_key` gets the expression of the first.
std::vector<syntax> add_keys(bound_query& query, column_registry& registry, const plan& planned,
                             const plan_options& options, std::optional<syntax>& usual_key) {
  const auto [usual, full] = derive_key(query.rows, registry, planned, options.copies_stored_keys);
  usual_key = usual;
  auto& keys = wrap(query.rows, logical_plan::kind::map).columns;
  std::vector<syntax> out{keys.emplace_back(registry.define(usual, "its key")).column};
  if (full) out.push_back(keys.emplace_back(registry.define(*full, "its key")).column);
  return out;
}

// Whether its results follow from single records of one source.
bool only_lists(const logical_plan& tree, const plan& of) {
  bool is_grouped = false;
  for_each_operator(tree, [&is_grouped](const logical_plan& node) {
    is_grouped = is_grouped || (node.of == logical_plan::kind::aggregate && !node.is_distinct);
  });
  return of.ends && of.sources.size() == 1 && !is_grouped;
}

} // namespace

const char* find_record_alias(const query_syntax& query) {
  for (const char* name : {"_key", "_value", "_time"})
    if (has_alias(query, name)) return name;
  return nullptr;
}

void plan_tree(const statement& of, const plan_options& options, plan& out) {
  const auto tree = std::make_shared<tree_plan>();
  out.tree = tree;
  column_registry registry;
  auto query = binder{options, registry, out}.bind_statement(of);
  query.rows = push_down(std::move(query.rows), !out.ends);
  const auto given = out.ends ? record_results{} : take_record_results(of, query.results, out);
  const auto shape =
      out.ends || options.is_view ? std::nullopt : find_stream_shape(query.rows, out, given.key);
  out.takes_records = shape.has_value();
  if (given.time && (!shape || !shape->definition.empty()))
    throw refusal{given.time->position,
                  "only a query that filters and reshapes the records of streams can set _time",
                  "give this result another name"};
  std::optional<syntax> usual_key;
  auto results = out.is_view() && !given.key ? add_keys(query, registry, out, options, usual_key)
                                             : std::vector<syntax>{};
  if (given.key) results.push_back(*given.key);
  if (given.time) results.push_back(*given.time);
  const auto headers =
      of.target && out.is_view() ? add_json_nulls(query.rows, registry, out) : std::map<size_t, syntax>{};
  for (const auto& [source, header] : headers)
    results.push_back(header);
  if (shape && !shape->definition.empty() && shape->window_times.empty() && !given.key)
    usual_key = derive_key(query.rows, registry, out, false).usual;
  for (size_t i = 0; i < query.results.size(); ++i) {
    const auto& each = query.results[i];
    out.columns.push_back({each.name, {}, each.is_star});
    results.insert(results.begin() + static_cast<ptrdiff_t>(i), each.value);
  }
  out.only_lists = only_lists(query.rows, out);
  prune(query.rows, results);
  expressions typed_results;
  tree->root = compile_tree(query.rows, options, out, of.target ? results : std::vector<syntax>{},
                            typed_results, shape.value_or(stream_shape{}).window_times);
  if (shape) split_at_groups(query.rows, *shape, *tree, out);
  if (of.target) {
    const auto traced = trace_results(query.rows, query.results, typed_results, usual_key, out);
    out.results = out.sets_value ? types::record_description{.is_open = true} : describe_results(traced, out);
    for (const auto& [source, header] : headers)
      tree->json_nulls.push_back(find_json_results(traced, source, out));
    std::vector<const syntax*> clauses;
    for_each_operator(query.rows, [&clauses](const logical_plan& node) {
      for_each_expression(node, [&clauses](const syntax& each) { clauses.push_back(&each); });
    });
    out.alternatives = find_alternatives(clauses);
  }
  tree->column_count = registry.size();
  for (const auto& each : results)
    tree->results.push_back(*each.column_id);
}

} // namespace pessoa::sql
