#include "services/sql/execution/group.hpp"

#include "schema/base/json_string.hpp"
#include "schema/base/utf8.hpp"
#include "services/sql/evaluator/text_functions.hpp"
#include "services/sql/execution/result_row.hpp"
#include "services/sql/execution/row_reader.hpp"
#include "services/sql/planner/operator_plan.hpp"
#include "services/sql/values/comparison.hpp"
#include "services/sql/values/value_codec.hpp"
#include "services/types/local_days.hpp"
#include "services/types/time_text.hpp"

namespace pessoa::sql {

namespace {

values results_of(const grouping_plan& of, const std::vector<accumulator>& totals) {
  values out(of.totals.size());
  for (size_t i = 0; i < out.size(); ++i)
    out[of.totals[i].slot] = of.totals[i].of.result_of(totals.at(i));
  return out;
}

// None if a filter leaves the group out.
std::optional<values> result_in_tree(const tree_plan& tree, const row& group) {
  values columns(tree.column_count);
  const row in{columns.data()};
  const auto& aggregate = std::get<aggregate_plan>(tree.behind_groups.front().of);
  for (size_t i = 0; i < aggregate.key_columns.size(); ++i)
    columns[aggregate.key_columns[i]] = group[0][i];
  for (size_t i = 0; i < aggregate.totals.size(); ++i)
    columns[aggregate.totals[i].column] = group[1][i];
  if (aggregate.window) {
    columns[aggregate.window_start] = group[2][0];
    columns[aggregate.window_end] = group[2][1];
  }
  for (const auto& each : tree.behind_groups) {
    if (const auto* filter = std::get_if<filter_plan>(&each.of);
        filter != nullptr && !all_hold(filter->conditions, in))
      return std::nullopt;
    if (const auto* map = std::get_if<map_plan>(&each.of))
      for (const auto& [column, value] : map->columns)
        columns[column] = value.evaluate(in);
  }
  values out;
  for (const auto column : tree.results)
    out.push_back(as_spelt(columns[column]));
  return out;
}

} // namespace

values make_group_input(const grouping_plan& of, const row& in) {
  values out;
  out.reserve(of.keys.size() + of.totals.size() + 1);
  size_t bytes = 0;
  for (size_t i = 0; i < of.keys.size(); ++i) {
    check_utf8(out.emplace_back(of.keys[i].evaluate(in)), of.key_names[i]);
    check_text_size(bytes += heap_bytes(out.back()));
  }
  for (const auto& each : of.totals)
    check_text_size(bytes += heap_bytes(out.emplace_back(each.of.input_of(in))));
  if (of.window) out.emplace_back(types::floor_div(event_time(of.window->time, in), types::micros_per_ms));
  return out;
}

std::string group_key(const grouping_plan& of, const values& input) {
  std::string out;
  for (size_t i = 0; i < of.keys.size(); ++i)
    append_group_key(out, input[i]);
  return out;
}

int64_t time_ms_of(const values& group_input) { return std::get<int64_t>(group_input.back()); }

void for_each_window(const window_plan& window, const types::time_zone& zone, int64_t time_ms,
                     const std::function<void(window_bounds)>& visit) {
  const bool counts_days = window.has_local_days;
  const int64_t unit_ms = counts_days ? types::ms_per_day : 1;
  const auto at = counts_days ? types::day_of(zone, time_ms) : time_ms, size = window.size_ms / unit_ms,
             advance = window.advance_ms / unit_ms;
  for (auto first = types::floor_div(at, advance) * advance; first + size > at; first -= advance)
    visit(counts_days
              ? window_bounds{types::start_of_day(zone, first), types::start_of_day(zone, first + size)}
              : window_bounds{first, first + size});
}

void append_window_key(std::string& out, const window_plan& of, window_bounds window) {
  append_ordered(out, window.start_ms);
  // Where a zone has skipped a day, two windows can begin together.
  if (of.has_local_days) append_ordered(out, window.end_ms);
}

void group::add(const grouping_plan& of, const values& input) {
  if (input.size() < of.keys.size() + of.totals.size())
    throw data_error{"a stored row belongs to another query"};
  if (keys.empty()) keys.assign(input.begin(), input.begin() + std::ssize(of.keys));
  totals.resize(of.totals.size());
  for (size_t i = 0; i < totals.size(); ++i)
    of.totals[i].of.add(totals[i], input[of.keys.size() + i]);
}

void group::merge(const grouping_plan& of, const group& other) {
  if (keys.empty()) keys = other.keys;
  totals.resize(of.totals.size());
  for (size_t i = 0; i < totals.size(); ++i)
    of.totals[i].of.merge(totals[i], other.totals.at(i));
}

std::optional<values> group::result(const plan& of, window_bounds window) const {
  const auto results = results_of(*of.grouping, totals);
  const value bounds[] = {time_value{window.start_ms * types::micros_per_ms},
                          time_value{window.end_ms * types::micros_per_ms}};
  const row in{keys.data(), results.data(), bounds};
  if (of.tree) return result_in_tree(*of.tree, in);
  if (!all_hold(of.grouping->having, in)) return std::nullopt;
  return make_result(of, in);
}

bool group::satisfies_having(const plan& of) const {
  if (of.tree) return result(of, {}).has_value();
  const auto& having = of.grouping->having;
  return having.empty() || all_hold(having, {keys.data(), results_of(*of.grouping, totals).data()});
}

std::string group::key_as_json(const grouping_plan& of, window_bounds window) const {
  std::string out = "{";
  for (size_t i = 0; i < of.key_names.size(); ++i) {
    append_json_string(i > 0 ? out += ',' : out, of.key_names[i]);
    append_json(out += ':',
                i >= keys.size() ? time_value{window.start_ms * types::micros_per_ms} : normalized(keys[i]));
  }
  return out += '}';
}

std::string group::describe(const grouping_plan& of, window_bounds window) const {
  constexpr size_t shown_characters_max = 200;
  return "the group " + std::string{first_characters(key_as_json(of, window), shown_characters_max)};
}

size_t group::heap_bytes() const {
  auto bytes = sql::heap_bytes(keys) + totals.capacity() * sizeof(accumulator);
  for (const auto& each : totals)
    bytes += each.heap_bytes();
  return bytes;
}

void group::encode(std::string& out) const {
  append_values(out, keys);
  for (const auto& each : totals) {
    append_integer(out, each.count);
    append_value(out, each.total);
  }
}

group group::decode(std::string_view bytes) {
  group out;
  take_values(bytes, out.keys);
  while (!bytes.empty())
    out.totals.push_back({take_integer(bytes), take_value(bytes)});
  return out;
}

} // namespace pessoa::sql
