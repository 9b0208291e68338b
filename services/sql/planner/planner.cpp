#include "services/sql/planner/planner.hpp"

#include "schema/base/joined.hpp"
#include "schema/remedies.hpp"
#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/evaluator/json_paths.hpp"
#include "services/sql/parser/statement_text.hpp"
#include "services/sql/planner/comma_joins.hpp"
#include "services/sql/planner/group_aliases.hpp"
#include "services/sql/planner/group_scope.hpp"
#include "services/sql/planner/joins.hpp"
#include "services/sql/planner/names.hpp"
#include "services/sql/planner/read_columns.hpp"
#include "services/sql/planner/result_description.hpp"
#include "services/sql/planner/subscripts.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

void check_continuous(const statement& of) {
  constexpr const char* remedy = "leave it out, or run the query as a SELECT that ends";
  if (of.sources.empty())
    throw refusal{0, "a continuous query needs FROM", "write single records with 'pessoa produce'"};
  if (of.is_distinct)
    throw refusal{of.select.front().value.position, "a continuous query has no DISTINCT", "use GROUP BY"};
  if (!of.order_by.empty())
    throw refusal{of.order_by.front().value.position, "a continuous query has no ORDER BY", remedy};
  if (of.limit) throw refusal{of.limit->position, "a continuous query has no LIMIT", remedy};
  if (of.offset) throw refusal{of.offset->position, "a continuous query has no OFFSET", remedy};
  for (const auto& each : of.sources)
    if (each.topic == of.target)
      throw refusal{each.position, "the query would read its own results", "insert into another topic"};
}

std::shared_ptr<const types::record_description> description_of(const std::string& topic,
                                                                const plan_options& options) {
  const auto found = options.descriptions.find(topic);
  return found != options.descriptions.end() ? found->second : nullptr;
}

void add_sources(const statement& of, const plan_options& options, plan& out) {
  using reading = source_syntax::reading;
  for (const auto& each : of.sources)
    out.sources.push_back(
        {.topic = each.topic,
         .is_table = each.read_as == reading::by_topic ? options.compacted.contains(each.topic)
                                                       : each.read_as == reading::latest,
         .is_compacted = options.compacted.contains(each.topic),
         .reads_changes = each.read_as == reading::changes,
         .hidden_members = each.hidden_members,
         .description = description_of(each.topic, options),
         .uses_description = options.rules >= rule_set::third && options.descriptions.contains(each.topic)
                             && !options.untyped_topics.contains(each.topic),
         .is_left_join = each.is_left_join});
}

// Without a match it has NULL in each described column. A sink would keep the earlier value of an absent member.
expression compile_star(const syntax& node, const row_scope& rows, const source_plan& source) {
  auto out = rows.column(node);
  if (!source.is_left_join || !source.description || rows.compiler().rules() < rule_set::third) return out;
  named_values nulls;
  for (const auto& each : source.description->columns)
    nulls.emplace_back(each.name, value{});
  out.evaluate = [read = std::move(out.evaluate), unmatched = value{json_tree{object_of(nulls)}},
                  index = node.source](const row& in) { return in[index] != nullptr ? read(in) : unmatched; };
  return out;
}

void add_order(const statement& of, const expression_compiler& compiler, plan& out) {
  for (const auto& key : of.order_by) {
    auto has_key = [&key, text = to_text(key.value)](const select_item& item) {
      return item.value.of == syntax::kind::star ? sources_of(item.value) == sources_of(key.value)
                                                 : to_text(item.value) == text;
    };
    if (of.is_distinct && std::ranges::none_of(of.select, has_key))
      throw refusal{key.value.position, "with DISTINCT, ORDER BY takes only items of the select list",
                    "select it too"};
    out.order.push_back({as_sort_key(compiler.compile(key.value), out.zone), key.descends, key.nulls_first});
  }
}

std::optional<uint64_t> row_count_of(const syntax& node, const std::string& clause,
                                     const expression_compiler& compiler) {
  if (sources_of(node) == 0) {
    const auto count = compiler.compile_as(node, type::bigint).evaluate({});
    if (is_null(count)) return std::nullopt;
    if (std::get<int64_t>(count) >= 0) return std::get<int64_t>(count);
  }
  throw refusal{node.position, clause + " takes a constant from 0 on", "write " + clause + " 10"};
}

// The first rules do not note which fields are ordered.
void warn_of_unused_descriptions(rule_set rules, plan& out) {
  const auto needs_description = [rules](const field& each) {
    return each.described != nullptr
           && (each.described->default_json.value_or("null") != "null"
               || (each.described->type.kind == types::data_kind::enumeration
                   && (each.use.is_ordered || rules == rule_set::first)));
  };
  for (const auto& source : out.sources)
    if (const auto found = std::ranges::find_if(source.fields, needs_description);
        found != source.fields.end())
      out.warnings.push_back(joined("the query began under an earlier release, so it reads ", found->name,
                                    " without the description of topic ", source.topic,
                                    ": enums sort as text, and defaults do not apply; to use it, run the "
                                    "query with a new --name and a new topic"));
}

void compile_statement(statement& of, const plan_options& options, plan& out) {
  if (!options.now_micros) check_continuous(of);
  resolve_names(of, of.target.has_value(), options.descriptions);
  resolve_comma_joins(of);
  resolve_group_aliases(of, !options.now_micros);
  add_sources(of, options, out);
  resolve_subscripts(of, out.sources);
  const row_scope rows{of, options, out};
  plan_joins(of, rows, out);
  std::optional<group_scope> groups;
  if (is_grouped(of)) groups.emplace(of, rows, options.rules, out);
  const auto& compiler = groups ? groups->compiler() : rows.compiler();
  for (const auto& item : of.select)
    if (item.value.of == syntax::kind::star && !groups)
      out.columns.push_back({*of.sources[item.value.source].alias + ".",
                             compile_star(item.value, rows, out.sources[item.value.source]), true});
    else
      out.columns.push_back({item.alias.value_or(""), compiler.compile(item.value)});
  for (const auto& condition : conjuncts_of(of.having))
    out.grouping->having.push_back(compiler.compile_as(condition, type::boolean));
  out.only_lists = options.now_micros && !groups && out.sources.size() == 1;
  out.ends = options.now_micros.has_value();
  out.is_distinct = of.is_distinct;
  if (of.is_distinct)
    for (auto& each : out.columns)
      each.value = as_key(std::move(each.value), out.zone);
  add_order(of, compiler, out);
  if (of.limit) out.limit = row_count_of(*of.limit, "LIMIT", rows.compiler());
  if (of.offset) out.offset = row_count_of(*of.offset, "OFFSET", rows.compiler()).value_or(0);
  if (groups) groups->finish();
  out.operations = rows.compiler().operations();
  out.operations.insert_range(compiler.operations());
  if (options.rules >= rule_set::second) rows.decide_members(of, out);
  if (options.rules < rule_set::third) warn_of_unused_descriptions(options.rules, out);
  out.links = rows.links();
  find_only_keys(of, out);
  if (of.target) {
    out.results = describe_results(of, out);
    out.alternatives = find_alternatives(of);
  }
  // Over a stream, only times match by value.
  if (!out.ends && options.rules >= rule_set::second)
    for (const auto& each : out.links)
      each.root->has_numbers = out.revises_results();
}

} // namespace

client::result<std::shared_ptr<const plan>> make_plan(statement parsed, const plan_options& options) {
  auto out = std::make_shared<plan>(plan{options.zone, options.wording});
  out->warnings = options.warnings;
  try {
    compile_statement(parsed, options, *out);
  } catch (refusal& why) {
    if (why.worded_remedy) why.remedy = remedy_text(*why.worded_remedy, options.wording);
    return explain(why, parsed);
  }
  return std::shared_ptr<const plan>{std::move(out)};
}

} // namespace pessoa::sql
