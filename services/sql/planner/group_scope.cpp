#include "services/sql/planner/group_scope.hpp"

#include "schema/base/joined.hpp"
#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/parser/parser.hpp"
#include "services/sql/planner/joins.hpp"
#include "services/sql/planner/names.hpp"
#include "services/types/local_days.hpp"
#include "services/types/time_text.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

constexpr int64_t window_days_max = 36'500, hops_per_window_max = 10'000;

int64_t window_span_ms(const syntax& node, const expression_compiler& compiler) {
  const auto compiled = compiler.compile(node);
  const bool is_span = compiled.is_constant && !is_number(compiled.of);
  const auto span = is_span ? compiler.coerce(compiled, type::interval).evaluate({}) : value{};
  const auto micros = is_null(span) ? 0 : std::get<types::interval_value>(span).micros;
  if (!is_null(span) && std::get<types::interval_value>(span).months != 0)
    throw refusal{node.position, "windows have one length, which months do not",
                  "write GROUP BY date_trunc('month', at)"};
  if (micros <= 0 || micros % types::micros_per_ms != 0 || micros > window_days_max * types::micros_per_day)
    throw refusal{node.position,
                  "a window's length is a constant interval of whole milliseconds, up to 100 years",
                  "write '1 minute'"};
  return micros / types::micros_per_ms;
}

// The normal form has topics in place of aliases, and does not quote keywords.
std::string as_written(syntax node, const statement& in) {
  node.qualifier.clear();
  if (in.sources.size() > 1)
    return to_sql({{in.sources[node.source].alias.value_or("")}}) + "." + to_text(node);
  return node.of == syntax::kind::column ? to_sql(node.path) : to_text(node);
}

} // namespace

bool is_grouped(const statement& of) {
  auto has_aggregate = [](const auto& item) { return contains(item.value, is_aggregate); };
  return !of.group_by.empty() || of.having || std::ranges::any_of(of.select, has_aggregate)
         || std::ranges::any_of(of.order_by, has_aggregate);
}

group_scope::group_scope(const statement& resolved, const row_scope& rows, rule_set rules, plan& out)
    : statement_(resolved), rows_(rows.compiler()), plan_(out), out_(out.grouping.emplace()),
      follows_table_(!rows_.now_micros() && out.sources.front().is_table),
      follows_stream_(!rows_.now_micros() && !follows_table_), rules_(rules),
      compiler_(rows_.zone(), rows_.now_micros(), rules,
                [this](const syntax& node) { return resolve(node); }) {
  for (const auto& each : resolved.group_by)
    is_window(each) ? plan_window(each) : add_key(each);
  if (out_.window) out_.key_names.push_back(unique_name(name_window_start(), out_.key_names));
}

// A sink finds the row for a tombstone by the names in its key.
std::string group_scope::name_window_start() const {
  for (const auto& item : statement_.select)
    if (follows_table_ && item.alias && item.value.of == syntax::kind::window_bound
        && item.value.name == "window_start")
      return *item.alias;
  return "window_start";
}

void group_scope::plan_window(const syntax& call) {
  const auto& arguments = call.arguments;
  if (out_.window) throw refusal{call.position, "a query has one window", "run a query for each"};
  if (plan_.stream_join)
    throw refusal{call.position, "a join of two streams cannot have a window",
                  "write the join to a topic with INSERT INTO, and aggregate that"};
  if (arguments.size() != (call.name == "hop" ? 3 : 2) || call.is_distinct || call.has_filter)
    throw refusal{call.position, call.name + " does not take these arguments",
                  "write tumble(at, '1 minute'), hop(at, '5 minutes', every => '1 minute') or session(at, "
                  "'30 seconds')"};
  if (follows_table_ && call.name == "session")
    throw refusal{call.position,
                  "a continuous query over a table has no sessions: a changed row could split one",
                  "use tumble or hop, or run it as a SELECT that ends"};
  if (follows_stream_ && sources_of(arguments[0]) != 1)
    throw refusal{arguments[0].position, "the time of a continuous window comes from the stream alone",
                  "use one of its members, or its _time"};
  out_.window = {call.name == "session", rows_.compile_as(arguments[0], type::timestamp),
                 window_span_ms(arguments[1], rows_), window_span_ms(arguments.back(), rows_)};
  if (out_.window->advance_ms > out_.window->size_ms
      || out_.window->size_ms / out_.window->advance_ms > hops_per_window_max)
    throw refusal{arguments.back().position,
                  "the advance of hop lies between 1/10,000 of its size and its size",
                  "write hop(at, '5 minutes', every => '1 minute')"};
  time_text_ = "; time " + to_text(arguments[0]);
  if (!out_.window->is_session && !types::is_always_utc(plan_.zone)) align_window(call);
}

void group_scope::align_window(const syntax& call) {
  const auto span_of = [this](const syntax& node) {
    return std::get<types::interval_value>(rows_.compile_as(node, type::interval).evaluate({}));
  };
  const auto size = span_of(call.arguments[1]);
  const bool counts_days = size.clock_micros() == 0 && span_of(call.arguments.back()).clock_micros() == 0;
  if (counts_days && rules_ >= rule_set::second)
    out_.window->has_local_days = true;
  else if (counts_days)
    plan_.warnings.push_back("this query keeps its windows, which begin at midnight UTC; for the days of "
                             + plan_.zone.name() + ", run it with a new --name and a new topic");
  else if (auto warning = types::warn_of_utc_windows(plan_.zone, out_.window->advance_ms))
    plan_.warnings.push_back(std::move(*warning));
  else if (size.days != 0 && plan_.zone.offset_range_micros() != 0)
    plan_.warnings.emplace_back("a day of these windows has 24 hours, also when the clocks change; only "
                                "windows whose size and advance are days follow the time zone");
}

void group_scope::add_key(const syntax& key) {
  out_.key_texts.push_back(to_text(key));
  key_nodes_.push_back(&key);
  out_.keys.push_back(as_key(rows_.compile(key), plan_.zone));
  auto name = default_name(key);
  const auto selected = std::ranges::find_if(statement_.select, [this](const select_item& item) {
    return item.alias && to_text(item.value) == out_.key_texts.back();
  });
  if (selected != statement_.select.end()) name = *selected->alias;
  out_.key_names.push_back(unique_name(name.empty() ? "key" : name, out_.key_names));
  if (!statement_.target || !(follows_table_ || statement_.having)) return;
  for (const auto& item : statement_.select)
    if (item.alias == out_.key_names.back() && to_text(item.value) != out_.key_texts.back()
        && !is_merged_into(item.value, key) && !is_merged_into(key, item.value))
      plan_.warnings.push_back(
          joined("the result ", *item.alias,
                 " differs from the GROUP BY key of that name, so a sink cannot find "
                 "the row that a tombstone deletes; group by the result's expression, or rename the result"));
}

std::optional<expression> group_scope::resolve(const syntax& node) {
  if (node.of == syntax::kind::window_bound)
    return make_column(type::timestamp, 2, node.name == "window_end" ? 1 : 0);
  const auto text = to_text(node);
  if (is_aggregate(node)) {
    if (node.is_distinct && follows_stream_)
      throw refusal{node.position,
                    "a continuous query over a stream has no DISTINCT: its state would grow without end",
                    "group by that column too, or run it as a SELECT that ends"};
    const auto& added =
        totals_
            .try_emplace(
                text, grouping_plan::total{{node, rows_, rules_ >= rule_set::second}, totals_.size(), text})
            .first->second;
    auto out =
        make_column(added.of.result_type(), 1, added.slot, text, added.of.members(), added.of.described());
    out.integer_bits = added.of.integer_bits();
    return out;
  }
  if (out_.window
      && (is_window(node)
          || (node.of == syntax::kind::column && node.path.back().name.starts_with("window_")
              && std::ranges::count(out_.key_texts, text) == 0)))
    throw refusal{node.position, "a window's bounds are window_start and window_end",
                  "write one of them, without an alias in front"};
  if (sources_of(node) == 0) return std::nullopt;
  for (size_t i = 0; i < out_.key_texts.size(); ++i)
    if (out_.key_texts[i] == text) return key_column(i);
  for (size_t i = 0; i < out_.key_texts.size(); ++i)
    if (is_merged_into(node, *key_nodes_[i]) || is_merged_into(*key_nodes_[i], node)) return key_column(i);
  if (!node.reads_record()) return std::nullopt;
  const bool is_alias =
      node.of == syntax::kind::column && std::ranges::any_of(statement_.select, [&](const auto& item) {
        return item.alias == text && to_text(item.value) != text;
      });
  throw refusal{node.position, text + " is neither in GROUP BY nor inside an aggregate",
                node.of == syntax::kind::star ? "name the columns"
                : is_alias ? "an alias of the select list cannot be used here: repeat its expression"
                           : "add it to GROUP BY, or write min(" + as_written(node, statement_) + ")"};
}

expression group_scope::key_column(size_t index) const {
  const auto& key = out_.keys[index];
  auto out = make_column(key.of, 0, index, key.label, key.members, key.described);
  out.integer_bits = key.integer_bits;
  if (family_of(key) != type_family::none)
    out.evaluate = [read = std::move(out.evaluate)](const row& in) { return as_spelt(read(in)); };
  return out;
}

// Over a stream, the library's operator records these.
std::string group_scope::define_buckets() const {
  if (!follows_table_ || !out_.window) return {};
  return joined("; windows of ", out_.window->size_ms, " ms every ", out_.window->advance_ms, " ms",
                out_.window->has_local_days ? " in local days" : "", " as ", out_.key_names.back());
}

void group_scope::finish() {
  out_.definition = define_inputs(plan_) + "; group by";
  // The names make the keys of a changelog, whose earlier records would not be replaced after a change.
  for (size_t i = 0; i < out_.key_texts.size(); ++i)
    out_.definition += " " + out_.key_texts[i]
                       + ((out_.window && !follows_table_) || out_.key_names[i] == out_.key_texts[i]
                              ? ""
                              : " as " + out_.key_names[i]);
  out_.definition += time_text_ + define_buckets() + "; aggregates";
  for (auto& [text, total] : totals_) {
    out_.definition += " " + text;
    out_.totals.push_back(std::move(total));
  }
}

} // namespace pessoa::sql
