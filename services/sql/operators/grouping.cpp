#include "services/sql/operators/grouping.hpp"

#include "services/sql/evaluator/text_functions.hpp"
#include "services/types/time_text.hpp"

namespace pessoa::sql {

grouping_operator::grouping_operator(const operator_plan& node, const aggregate_plan& of, run_state& state)
    : row_operator(node, state), plan_(of),
      memory_(of.is_distinct
                  ? state.memory.open("the rows of DISTINCT", "select fewer columns, filter with WHERE")
                  : state.memory.open("the groups and their aggregates",
                                      "group or count by fewer distinct values, filter with WHERE")) {}

void grouping_operator::take(size_t, int64_t weight) {
  int64_t time_ms = 0;
  const bool is_computed = state_.attempt(context_of(0), weight, [&] {
    state_.evaluate_keys(plan_.keys, key_, &keys_);
    size_t bytes = key_.size();
    inputs_of_totals_.clear();
    for (const auto& each : plan_.totals)
      bytes += heap_bytes(inputs_of_totals_.emplace_back(each.of.input_of(state_.in)));
    check_text_size(bytes);
    if (plan_.window)
      time_ms = types::floor_div(event_time(plan_.window->time, state_.in), types::micros_per_ms);
  });
  if (!is_computed) return;
  if (!plan_.window || plan_.window->is_session) return add(key_, {time_ms, time_ms}, weight);
  const auto add_to = [&](window_bounds window) {
    state_.hooks.on_work();
    window_key_.clear();
    append_window_key(window_key_, *plan_.window, window);
    add(window_key_ += key_, window, weight);
  };
  for_each_window(*plan_.window, state_.planned.zone, time_ms, std::cref(add_to));
}

void grouping_operator::set_keys(const values& keys, window_bounds window) {
  for (size_t i = 0; i < plan_.key_columns.size(); ++i)
    state_.columns[plan_.key_columns[i]] = keys[i];
  if (!plan_.window) return;
  state_.columns[plan_.window_start] = time_value{window.start_ms * types::micros_per_ms};
  state_.columns[plan_.window_end] = time_value{window.end_ms * types::micros_per_ms};
}

void grouping_operator::set_totals(std::span<const accumulator> totals) {
  for (size_t i = 0; i < plan_.totals.size(); ++i)
    state_.columns[plan_.totals[i].column] = plan_.totals[i].of.result_of(totals[i]);
}

} // namespace pessoa::sql
