#include "services/sql/operators/clock_filter.hpp"

#include "schema/base/assert.hpp"
#include "services/sql/execution/row_mapper.hpp"
#include "services/sql/values/comparison.hpp"

#include <map>

namespace pessoa::sql {

namespace {

class clock_filter_operator final : public row_operator {
public:
  clock_filter_operator(const operator_plan& node, const clock_filter_plan& of, run_state& state)
      : row_operator(node, state), plan_(of),
        memory_(state.memory.open("the rows that are compared with now()", "select fewer columns")) {}

  void step() override {
    row_operator::step();
    std::string former;
    try {
      former = std::exchange(bound_, sortable(plan_.bound));
    } catch (const data_error& e) {
      throw fail_result("the comparison with now()", e);
    }
    if (former == bound_) return;
    const bool has_both = !former.empty() && !bound_.empty();
    for (auto at = rows_.lower_bound({has_both ? std::min(former, bound_) : "", ""});
         at != rows_.end() && (!has_both || at->first.first <= std::max(former, bound_)); ++at) {
      const auto& [tested, columns] = at->first;
      if (holds(tested, former) == holds(tested, bound_)) continue;
      state_.hooks.on_work();
      state_.load(node_.columns, columns);
      out_->push(holds(tested, bound_) ? at->second : -at->second);
    }
  }

private:
  // Empty for NULL.
  [[nodiscard]] std::string sortable(const expression& of) const {
    std::string out;
    if (const auto result = of.evaluate(state_.in); !is_null(result)) append_sortable(out, result);
    return out;
  }

  [[nodiscard]] bool holds(const std::string& tested, const std::string& bound) const {
    const auto order = tested.compare(bound);
    return !bound.empty() && (order < 0 ? plan_.holds_below : order > 0 ? plan_.holds_above : plan_.holds_at);
  }

  void take(size_t, int64_t weight) override {
    std::string tested, columns;
    if (!state_.attempt(context_of(0), weight, [&] { tested = sortable(plan_.tested); }) || tested.empty())
      return;
    const bool passes = holds(tested, bound_);
    state_.save(node_.columns, columns);
    const auto bytes = tree_node_bytes + sizeof(decltype(rows_)::value_type) + tested.size() + columns.size();
    const auto [at, is_new] = rows_.try_emplace({std::move(tested), std::move(columns)});
    at->second += weight;
    PESSOA_ASSERT(at->second >= 0, at->second);
    memory_.resize(is_new ? 0 : bytes, at->second == 0 ? 0 : bytes);
    if (at->second == 0) rows_.erase(at);
    if (passes) out_->push(weight);
  }

  const clock_filter_plan& plan_;
  memory_budget::account& memory_;
  std::map<std::pair<std::string, std::string>, int64_t> rows_; // the weights, by tested value and columns
  std::string bound_;                                           // of the last step
};

} // namespace

operator_pointer make_operator(const operator_plan& node, const clock_filter_plan& of, run_state& state) {
  return std::make_unique<clock_filter_operator>(node, of, state);
}

} // namespace pessoa::sql
