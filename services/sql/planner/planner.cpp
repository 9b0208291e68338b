#include "services/sql/planner/planner.hpp"

#include "schema/base/joined.hpp"
#include "schema/remedies.hpp"
#include "services/sql/execution/memory_budget.hpp"
#include "services/sql/parser/statement_text.hpp"
#include "services/sql/planner/comma_joins.hpp"
#include "services/sql/planner/group_aliases.hpp"
#include "services/sql/planner/group_scope.hpp"
#include "services/sql/planner/joins.hpp"
#include "services/sql/planner/names.hpp"
#include "services/sql/planner/read_columns.hpp"
#include "services/sql/planner/result_description.hpp"
#include "services/sql/planner/settled_types.hpp"
#include "services/sql/planner/subscripts.hpp"
#include "services/sql/planner/tree_planner.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

std::optional<tree_construct> find_in_sources(const statement& of) {
  if (of.sources.size() > sources_max)
    return {{of.sources[sources_max].position, joined("more than ", sources_max, " topics")}};
  for (const auto& each : of.sources) {
    if (each.query) return {{each.position, each.query->branches.empty() ? "WITH or a subquery" : "UNION"}};
    if (each.unnested) return {{each.position, "unnest"}};
    if (each.nested) return {{each.position, "a join in parentheses"}};
    if (each.join != join_kind::inner && !each.is_left_join())
      return {{each.position, "a right, full or cross join"}};
  }
  return std::nullopt;
}

// Empty if it is none.
std::string name_tree_construct(const syntax& node) {
  if (node.query) return "a subquery";
  if (node.has_over) return "OVER";
  if (is_unnest(node)) return node.name;
  if (node.is_operation(element_operation)) return "a subscript of an expression";
  if (!is_aggregate(node) || !keeps_values_of_rows(node)) return {};
  return node.name + (node.is_distinct ? " with DISTINCT" : "");
}

bool needs_tree(const statement& of, const plan_options& options) {
  if (of.select.empty() || of.target == "") return false; // a condition, or the select of a connector
  if (options.now_micros || options.is_view || has_nested_form(of)) return true;
  if (of.sources.empty()) return false;
  // A plain copy would keep the bytes of the keys, with their schema.
  const auto first = plan_source(of.sources.front(), options);
  const bool has_envelope = first.description && first.description->has_envelope;
  return first.is_table && (of.sources.size() > 1 || is_grouped(of) || has_envelope);
}

void check_continuous(const statement& of) {
  const auto topics = topics_of(of);
  if (topics.empty())
    throw refusal{0, "a continuous query needs FROM", "write single records with 'pessoa produce'"};
  if (!std::ranges::contains(topics, of.target)) return;
  const auto direct = std::ranges::find(of.sources, *of.target, &source_syntax::topic);
  throw refusal{direct != of.sources.end() ? direct->position : of.position,
                "the query would read its own results", "insert into another topic"};
}

void check_takes_records(const statement& of) {
  const auto found = find_tree_construct(of);
  if (found && of.target)
    throw refusal{found->position, "a connector's select cannot have " + found->name,
                  "let an INSERT of 'pessoa sql' write the result to a topic, and read that topic"};
  if (found)
    throw refusal{found->position, "a condition cannot have " + found->name,
                  "compare the record's own members with constants"};
}

void plan_records(statement& of, const plan_options& options, plan& out) {
  check_takes_records(of);
  resolve_names(of, of.target.has_value(), options.descriptions);
  resolve_comma_joins(of);
  for (const auto& each : of.sources) {
    out.sources.push_back(plan_source(each, options));
    out.sources.back().is_left_join = each.is_left_join();
  }
  resolve_group_aliases(of, true, [&out](size_t source) { return &out.sources[source].hidden_members; });
  for_each_clause(of, [&out](syntax& clause) { resolve_subscripts(clause, out.sources); });
  const row_scope rows{clauses_of(of), options, out};
  plan_joins(of, rows, out);
  std::optional<group_scope> groups;
  if (is_grouped(of)) groups.emplace(of, rows, out);
  const auto& compiler = groups ? groups->compiler() : rows.compiler();
  for (const auto& item : of.select)
    if (item.value.of == syntax::kind::star && !groups)
      out.columns.push_back({*of.sources[item.value.source].alias + ".", rows.padded_star(item.value), true});
    else
      out.columns.push_back({item.alias.value_or(""), compiler.compile(item.value)});
  for (const auto& condition : conjuncts_of(of.having))
    out.grouping->having.push_back(compiler.compile_as(condition, type::boolean));
  out.only_lists = out.ends;
  if (groups) groups->finish();
  out.operations = rows.compiler().operations();
  out.operations.insert_range(compiler.operations());
  rows.decide_members(out);
  out.links = rows.links();
  if (of.target) {
    out.results = describe_results(of, out);
    out.alternatives = find_alternatives(clauses_of(of));
  }
}

void compile_statement(statement& of, const plan_options& options, plan& out) {
  out.ends = options.now_micros.has_value();
  if (!out.ends) check_continuous(of);
  if (needs_tree(of, options))
    plan_tree(of, options, out);
  else
    plan_records(of, options, out);
  out.samples = options.samples;
  if (!out.ends) settle_types(out);
}

} // namespace

source_plan plan_source(const source_syntax& topic, const plan_options& options) {
  using reading = source_syntax::reading;
  const bool is_compacted = options.compacted.contains(topic.topic);
  const auto described = options.descriptions.find(topic.topic);
  const auto description = described != options.descriptions.end() ? described->second : nullptr;
  return {.topic = topic.topic,
          .is_table = topic.read_as == reading::by_topic
                          ? is_compacted || (description && description->has_envelope)
                          : topic.read_as == reading::latest,
          .is_compacted = is_compacted,
          .reads_changes = topic.read_as == reading::changes,
          .description = description,
          .uses_description = description && !options.untyped_topics.contains(topic.topic),
          .position = topic.position};
}

std::optional<tree_construct> find_tree_construct(const statement& of) {
  auto out = find_in_sources(of);
  for_each_node(of, [&out](const syntax& node) {
    if (auto name = name_tree_construct(node); !out && !name.empty()) out = {node.position, std::move(name)};
  });
  if (out) return out;
  if (of.is_distinct || !of.distinct_on.empty()) return {{of.position, "DISTINCT"}};
  if (!of.order_by.empty()) return {{of.order_by.front().value.position, "ORDER BY"}};
  if (of.limit) return {{of.limit->position, "LIMIT"}};
  if (of.offset) return {{of.offset->position, "OFFSET"}};
  return std::nullopt;
}

bool has_nested_form(const statement& of) {
  return find_tree_construct(of) || find_record_alias(of) != nullptr
         || std::ranges::any_of(clauses_of(of),
                                [](const syntax* each) { return contains(*each, reads_clock); });
}

client::result<std::shared_ptr<const plan>> make_plan(statement parsed, const plan_options& options) {
  auto out = std::make_shared<plan>(plan{options.zone, options.wording});
  out->warnings = options.warnings;
  out->statement = parsed.text;
  try {
    compile_statement(parsed, options, *out);
  } catch (refusal& why) {
    if (why.worded_remedy) why.remedy = remedy_text(*why.worded_remedy, options.wording);
    return explain(why, parsed);
  } catch (const query_failure& failure) {
    return failure.why;
  }
  return std::shared_ptr<const plan>{std::move(out)};
}

} // namespace pessoa::sql
