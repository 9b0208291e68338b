#include "services/connect/select/select_statement.hpp"

#include "schema/base/result.hpp"
#include "services/sql/parser/parser.hpp"
#include "services/sql/parser/statement_text.hpp"
#include "services/sql/planner/group_scope.hpp"
#include "services/sql/planner/planner.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

using origin = sql::field::origin;
using node_kind = sql::syntax::kind;

std::optional<sql::refusal> find_clause_for_queries(const sql::statement& of) {
  const auto needs_query = [](size_t position, const std::string& what) {
    return sql::refusal{
        position, "a connector takes one record at a time, so it cannot " + what,
        "let a continuous query do that, as in pessoa sql \"INSERT INTO results SELECT ...\", "
        "and let a sink read the topic results"};
  };
  const auto first = of.select.front().value.position;
  if (of.target) return sql::refusal{0, "a connector has no INSERT", "begin with SELECT"};
  if (of.sources.size() > 1) return needs_query(of.sources[1].position, "join");
  if (sql::is_grouped(of))
    return needs_query(of.group_by.empty() ? first : of.group_by.front().position, "aggregate");
  if (of.is_distinct) return needs_query(first, "find DISTINCT records, which needs GROUP BY");
  const auto* ending = !of.order_by.empty() ? &of.order_by.front().value
                       : of.limit           ? &*of.limit
                       : of.offset          ? &*of.offset
                                            : nullptr;
  if (ending == nullptr) {
    const auto found = sql::find_tree_construct(of);
    if (!found) return std::nullopt;
    return sql::refusal{found->position,
                        "a connector takes one record at a time, so it cannot have " + found->name,
                        "compute with the record's own fields, or run the statement with pessoa sql"};
  }
  return sql::refusal{ending->position, "a connector never ends, so it has no ORDER BY, LIMIT or OFFSET",
                      "leave it out, or run the query with pessoa sql"};
}

std::optional<sql::refusal> find_misplaced_part(const sql::statement& of) {
  const auto keys = std::ranges::count(of.select, "_key", &sql::select_item::alias);
  for (const auto& item : of.select) {
    const auto others = std::ssize(of.select) - keys;
    if (item.alias == "_key" && (keys > 1 || others == 0))
      return sql::refusal{item.value.position, "a record needs one value, and has at most one _key",
                          "to change only the key, write: *, _key.id AS _key"};
    if (item.alias == "_value" && others > 1)
      return sql::refusal{item.value.position,
                          "AS _value gives the whole value, so no field can stand beside it",
                          "give this result another name, or leave the others out"};
  }
  return std::nullopt;
}

// A query would put a prefix before such a field of the star, and no destination expects that name.
std::optional<sql::refusal> find_clash_with_star(const sql::plan& of, size_t position) {
  const auto stars = std::ranges::count(of.columns, true, &sql::output_column::is_star);
  if (stars > 1) return sql::refusal{position, "two stars give each field twice", "leave one out"};
  for (const auto& column : of.columns)
    for (const auto& field : of.sources.front().fields)
      if (stars == 1 && !column.is_star && field.from == origin::member && field.name == column.name)
        return sql::refusal{position, "* has the field " + column.name + " too", remedy_for_clash};
  return std::nullopt;
}

bool reads_only(const sql::plan& of, bool (*is_allowed)(origin)) {
  return std::ranges::all_of(of.sources.front().fields, is_allowed, &sql::field::from);
}
bool is_part_of_key(origin from) { return from == origin::key || from == origin::key_member; }
bool is_no_position(origin from) { return from != origin::partition && from != origin::offset; }

} // namespace

client::result<select_statement>
compile_select(const std::string& text, const types::time_zone& zone, const std::string& topic,
               std::shared_ptr<const types::record_description> description) {
  PESSOA_TRY(auto parsed, sql::parse_selection(text));
  for (const auto& why : {find_clause_for_queries(parsed), find_misplaced_part(parsed)})
    if (why) return sql::explain(*why, parsed);
  select_statement out;
  if (parsed.sources.empty()) {
    parsed.sources.push_back({.topic = topic, .alias = ""});
  } else {
    out.topic = parsed.sources.front().topic;
    out.read_as = parsed.sources.front().read_as;
  }
  // The plan of a table takes repeated rows, which the setting repeated_rows judges. A target makes each result need a name.
  parsed.sources.front().read_as = sql::source_syntax::reading::latest;
  parsed.target.emplace();
  out.filters = parsed.where.has_value();
  sql::plan_options options{.zone = zone};
  if (description) options.descriptions[parsed.sources.front().topic] = std::move(description);

  if (const auto key = std::ranges::find(parsed.select, "_key", &sql::select_item::alias);
      key != parsed.select.end()) {
    auto alone = parsed;
    alone.select = {*key};
    alone.where.reset();
    out.drops_keys = key->value.of == node_kind::null;
    out.key_text = sql::to_text(key->value);
    parsed.select.erase(key);
    PESSOA_TRY(out.key, sql::make_plan(std::move(alone), options));
    out.key_reads_only_key = reads_only(*out.key, is_part_of_key);
  }
  for (const auto& each : parsed.select)
    if (each.alias && each.value.of != node_kind::column) out.computed.insert(*each.alias);
  auto& first = parsed.select.front();
  if (first.alias == "_value") out.form = select_statement::value_form::text;
  if (parsed.select.size() == 1 && first.value.of == node_kind::star && first.value.path.empty()) {
    out.form = select_statement::value_form::unchanged;
    first = {sql::syntax{node_kind::null}, "unused"}; // a star would need a value that is JSON
  }
  PESSOA_TRY(out.values, sql::make_plan(parsed, options));
  if (const auto why = find_clash_with_star(*out.values, first.value.position))
    return sql::explain(*why, parsed);
  auto operations = out.values->operations;
  if (out.key) operations.insert_range(out.key->operations);
  out.since_former_release = sql::find_changed_results(operations, parsed);
  out.reads_position =
      !reads_only(*out.values, is_no_position) || (out.key && !reads_only(*out.key, is_no_position));
  return out;
}

std::optional<types::record_description> describe_selected(const select_statement& of) {
  if (of.form == select_statement::value_form::text) return std::nullopt;
  const bool is_unchanged = of.form == select_statement::value_form::unchanged;
  auto out = is_unchanged ? *of.values->sources.front().description : of.values->results;
  if (of.key) out.key.reset();
  // The records that an earlier statement has written may lack a column.
  for (auto& column : out.columns)
    if (!is_unchanged
        && (!out.key || std::ranges::count(*out.key, column.name, &types::key_member::column) == 0))
      column.is_nullable = true;
  return out;
}

} // namespace pessoa::connect
