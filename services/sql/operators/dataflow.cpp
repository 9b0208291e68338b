#include "services/sql/operators/dataflow.hpp"

#include "schema/base/assert.hpp"
#include "services/sql/operators/clock_filter.hpp"
#include "services/sql/operators/grouping.hpp"
#include "services/sql/operators/lookup.hpp"
#include "services/sql/operators/stateless.hpp"
#include "services/sql/operators/top.hpp"

namespace pessoa::sql {

dataflow::dataflow(const plan& of, memory_budget& memory, operator_hooks hooks, result_sink emit)
    : state_(of, memory, std::move(hooks)), emit_(std::move(emit)), scans_(of.sources.size()),
      root_(build(of.tree->root)) {
  PESSOA_ASSERT(outer_rows_.empty() && (of.takes_records || !std::ranges::contains(scans_, nullptr)));
  root_->send_to(*this);
}

operator_pointer dataflow::build(const operator_plan& node) {
  if (const auto* join = std::get_if<join_plan>(&node.of); join != nullptr && state_.planned.takes_records) {
    auto lookup = make_lookup(node, *join, state_);
    lookup->attach(build(node.inputs.front()));
    return lookup;
  }
  std::vector<operator_pointer> inputs;
  for (const auto& each : node.inputs)
    inputs.push_back(build(each));
  auto out = std::visit(
      [&]<class Plan>(const Plan& of) -> operator_pointer {
        if constexpr (std::is_same_v<Plan, scan_plan>) {
          auto scan = std::make_unique<scan_operator>(node, of, state_, ended_sources_);
          scans_[of.source] = scan.get();
          return scan;
        } else if constexpr (std::is_same_v<Plan, outer_rows_plan>) {
          auto rows = std::make_unique<outer_rows_operator>(node, of, state_);
          outer_rows_[of.subquery].push_back(rows.get());
          return rows;
        } else if constexpr (std::is_same_v<Plan, join_plan>) {
          return make_join_operator(node, of, state_,
                                    of.subquery ? outer_rows_.extract(*of.subquery).mapped()
                                                : std::vector<outer_rows_operator*>{});
        } else if constexpr (std::is_same_v<Plan, aggregate_plan>) {
          return (state_.planned.ends ? make_final_grouping : make_changing_grouping)(node, of, state_);
        } else {
          return make_operator(node, of, state_);
        }
      },
      node.of);
  for (auto& each : inputs)
    out->attach(std::move(each));
  return out;
}

// The operator below writes these columns for each row, and nothing else reads them afterwards.
void dataflow::push(int64_t weight) {
  if (const auto& grouping = state_.planned.grouping)
    return emit_(make_group_input(*grouping, state_.in), weight);
  values result;
  result.reserve(state_.planned.tree->results.size());
  for (const auto column : state_.planned.tree->results)
    result.push_back(as_spelt(std::move(state_.columns[column])));
  emit_(std::move(result), weight);
}

} // namespace pessoa::sql
