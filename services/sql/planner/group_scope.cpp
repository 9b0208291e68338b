#include "services/sql/planner/group_scope.hpp"

#include "schema/base/joined.hpp"
#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/evaluator/json_values.hpp"
#include "services/sql/parser/parser.hpp"
#include "services/sql/planner/joins.hpp"
#include "services/sql/planner/names.hpp"
#include "services/sql/planner/windows.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

// The normal form has topics in place of aliases, and does not quote keywords.
std::string as_written(syntax node, const query_syntax& in) {
  node.qualifier.clear();
  if (in.sources.size() > 1 && !node.written_qualifier.empty())
    return to_sql({{node.written_qualifier}}) + "." + to_text(node);
  return node.of == syntax::kind::column ? to_sql(node.path) : to_text(node);
}

} // namespace

void refuse_ungrouped(const syntax& node, const query_syntax& in) {
  const auto text = to_text(node);
  const bool is_alias =
      node.of != syntax::kind::star && std::ranges::any_of(in.select, [&](const auto& item) {
        return item.alias == text && to_text(item.value) != text;
      });
  throw refusal{node.position, text + " is neither in GROUP BY nor inside an aggregate",
                node.of == syntax::kind::star ? "name the columns"
                : is_alias ? "an alias of the select list cannot be used here: repeat its expression"
                           : "add it to GROUP BY, or write min(" + as_written(node, in) + ")"};
}

expression key_column(const expression& key, size_t slot) {
  auto out = make_column(key.of, 0, slot, key.label, key.members, key.described);
  out.integer_bits = key.integer_bits;
  // The strings of a field without a type go on matching by their normal spellings.
  if (key.of == type::member)
    out.evaluate = [read = std::move(out.evaluate),
                    has_type = family_of(key) != type_family::none || is_array(key)](const row& in) {
      auto cell = read(in);
      if (has_type || is_respelt_tree(cell)) cell = as_spelt(std::move(cell));
      return cell;
    };
  return out;
}

expression total_column(const aggregate& total, size_t index, size_t slot, std::string label) {
  auto out =
      make_column(total.result_type(), index, slot, std::move(label), total.members(), total.described());
  out.integer_bits = total.integer_bits();
  return out;
}

bool is_grouped(const query_syntax& of) {
  auto has_aggregate = [](const auto& item) { return contains(item.value, is_aggregate); };
  return !of.group_by.empty() || of.having || std::ranges::any_of(of.select, has_aggregate)
         || std::ranges::any_of(of.order_by, has_aggregate)
         || std::ranges::any_of(of.distinct_on,
                                [](const syntax& each) { return contains(each, is_aggregate); });
}

group_scope::group_scope(const statement& resolved, const row_scope& rows, plan& out)
    : statement_(resolved), rows_(rows.compiler()), plan_(out), out_(out.grouping.emplace()),
      compiler_(rows_.zone(), rows_.now_micros(), [this](const syntax& node) { return resolve(node); }) {
  for (const auto& each : resolved.group_by)
    is_window(each) ? plan_window(each) : add_key(each);
  if (out_.window) out_.key_names.push_back(unique_name("window_start", out_.key_names));
}

void group_scope::plan_window(const syntax& call) {
  if (out_.window) refuse_second_window(call);
  if (plan_.stream_join)
    throw refusal{call.position, "a join of two streams cannot have a window",
                  "write the join to a topic with INSERT INTO, and aggregate that"};
  out_.window = compile_window(call, rows_, false, plan_.warnings);
  const auto& time = call.arguments.front();
  if (sources_of(time) != 1)
    throw refusal{time.position, "the time of a continuous window comes from the stream alone",
                  "use one of its members, or its _time"};
  time_text_ = "; time " + to_text(time);
}

void group_scope::add_key(const syntax& key) {
  out_.key_texts.push_back(to_text(key));
  key_nodes_.push_back(&key);
  out_.keys.push_back(as_key(rows_.compile(key), rows_));
  auto name = default_name(key);
  const auto selected = std::ranges::find_if(statement_.select, [this](const select_item& item) {
    return item.alias && to_text(item.value) == out_.key_texts.back();
  });
  if (selected != statement_.select.end()) name = *selected->alias;
  out_.key_names.push_back(unique_name(name.empty() ? "key" : name, out_.key_names));
  if (!statement_.target || !statement_.having) return;
  for (const auto& item : statement_.select)
    if (item.alias == out_.key_names.back() && to_text(item.value) != out_.key_texts.back()
        && !is_merged_into(item.value, key) && !is_merged_into(key, item.value))
      throw refusal{
          item.value.position,
          joined("the result ", *item.alias,
                 " differs from the GROUP BY key of that name, so a sink could not find the row that a "
                 "tombstone deletes"),
          "rename the result, or group by its expression"};
}

std::optional<expression> group_scope::resolve(const syntax& node) {
  if (node.of == syntax::kind::window_bound)
    return make_column(type::timestamp, 2, node.name == "window_end" ? 1 : 0);
  const auto text = to_text(node);
  if (is_aggregate(node)) {
    const auto& added =
        totals_.try_emplace(text, grouping_plan::total{{node, rows_}, totals_.size(), text}).first->second;
    return total_column(added.of, 1, added.slot, text);
  }
  if (out_.window && !std::ranges::contains(out_.key_texts, text)) refuse_misnamed_bound(node);
  if (sources_of(node) == 0) return std::nullopt;
  for (size_t i = 0; i < out_.key_texts.size(); ++i)
    if (out_.key_texts[i] == text) return key_column(out_.keys[i], i);
  for (size_t i = 0; i < out_.key_texts.size(); ++i)
    if (is_merged_into(node, *key_nodes_[i]) || is_merged_into(*key_nodes_[i], node))
      return key_column(out_.keys[i], i);
  if (node.reads_record()) refuse_ungrouped(node, statement_);
  return std::nullopt;
}

void group_scope::finish() {
  out_.definition = define_inputs(plan_) + "; group by";
  // The names make the keys of a changelog, whose earlier records would not be replaced after a change.
  for (size_t i = 0; i < out_.key_texts.size(); ++i)
    out_.definition +=
        " " + out_.key_texts[i]
        + (out_.window || out_.key_names[i] == out_.key_texts[i] ? "" : " as " + out_.key_names[i]);
  out_.definition += time_text_ + "; aggregates";
  for (auto& [text, total] : totals_) {
    out_.definition += " " + text;
    out_.totals.push_back(std::move(total));
  }
}

} // namespace pessoa::sql
