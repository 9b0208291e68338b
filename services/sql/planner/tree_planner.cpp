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

// Returns the columns of the keys. `usual_key` gets the expression of a derived one.
std::vector<syntax> add_keys(const statement& of, bound_query& query, column_registry& registry,
                             const plan& planned, const plan_options& options,
                             std::optional<syntax>& usual_key) {
  if (const auto given = std::ranges::find(query.results, "_key", &result_item::name); has_key_alias(of)) {
    auto key = given->value;
    query.results.erase(given);
    if (query.results.empty())
      throw refusal{key.position, "a result needs a value beside its _key", "select a further column"};
    return {key};
  }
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

bool has_key_alias(const query_syntax& query) {
  if (!query.branches.empty()) return has_key_alias(*query.branches.front());
  const bool is_union =
      !query.sources.empty() && query.sources.front().query && query.sources.front().alias == "";
  return is_union ? has_key_alias(*query.sources.front().query)
                  : std::ranges::contains(query.select, "_key", &select_item::alias);
}

void plan_tree(const statement& of, const plan_options& options, plan& out) {
  const auto tree = std::make_shared<tree_plan>();
  out.tree = tree;
  column_registry registry;
  auto query = binder{options, registry, out}.bind_statement(of);
  query.rows = push_down(std::move(query.rows), !out.ends);
  const auto shape =
      out.ends || options.is_view || has_key_alias(of) ? std::nullopt : find_stream_shape(query.rows, out);
  out.takes_records = shape.has_value();
  std::optional<syntax> usual_key;
  auto results =
      out.is_view() ? add_keys(of, query, registry, out, options, usual_key) : std::vector<syntax>{};
  const auto headers =
      of.target && out.is_view() ? add_json_nulls(query.rows, registry, out) : std::map<size_t, syntax>{};
  for (const auto& [source, header] : headers)
    results.push_back(header);
  if (shape && !shape->definition.empty() && shape->window_times.empty())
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
    out.results = describe_results(traced, out);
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
