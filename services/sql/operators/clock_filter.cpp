#include "services/sql/operators/clock_filter.hpp"

#include "services/sql/execution/row_mapper.hpp"
#include "services/sql/values/comparison.hpp"
#include "services/sql/values/value_codec.hpp"

namespace pessoa::sql {

namespace {

class clock_filter_operator final : public row_operator {
public:
  clock_filter_operator(const operator_plan& node, const clock_filter_plan& of, run_state& state)
      : row_operator(node, state), plan_(of),
        memory_(state.memory.open("the rows that are compared with now()", "select fewer columns")) {}

  void step() override {
    row_operator::step();
    const std::string former{last_bound()};
    std::string bound;
    try {
      bound = sortable(plan_.bound);
    } catch (const data_error& e) {
      throw fail_result("the comparison with now()", e);
    }
    if (former == bound) return;
    stored_bound_.put({}, {}, bound);
    const bool has_both = !former.empty() && !bound.empty();
    rows_.scan({}, has_both ? std::min(former, bound) : "",
               [&](std::string_view item, std::string_view value) {
                 const auto weight = take_integer(value);
                 const auto tested = item.substr(0, static_cast<size_t>(take_integer(value)));
                 if (has_both && tested > std::max(former, bound)) return false;
                 if (holds(tested, former) == holds(tested, bound)) return true;
                 state_.hooks.on_work();
                 state_.load(node_.columns, item.substr(tested.size()));
                 out_->push(holds(tested, bound) ? weight : -weight);
                 return true;
               });
  }

private:
  std::string_view last_bound() { return stored_bound_.find({}).value_or(""); }

  // Empty for NULL.
  [[nodiscard]] std::string sortable(const expression& of) const {
    std::string out;
    if (const auto result = of.evaluate(state_.in); !is_null(result)) append_sortable(out, result);
    return out;
  }

  [[nodiscard]] bool holds(std::string_view tested, std::string_view bound) const {
    const auto order = tested.compare(bound);
    return !bound.empty() && (order < 0 ? plan_.holds_below : order > 0 ? plan_.holds_above : plan_.holds_at);
  }

  void take(size_t, int64_t weight) override {
    std::string tested, tested_bytes;
    if (!state_.attempt(context_of(0), weight, [&] { tested = sortable(plan_.tested); }) || tested.empty())
      return;
    const bool passes = holds(tested, last_bound());
    append_integer(tested_bytes, std::ssize(tested));
    state_.save(node_.columns, tested);
    rows_.add_weight({}, tested, weight, tested_bytes);
    if (passes) out_->push(weight);
  }

  const clock_filter_plan& plan_;
  memory_budget::account& memory_;
  state_table rows_{state_.tables, memory_};         // the weights, by tested value and columns
  state_table stored_bound_{state_.tables, memory_}; // of the last step
};

} // namespace

operator_pointer make_operator(const operator_plan& node, const clock_filter_plan& of, run_state& state) {
  return std::make_unique<clock_filter_operator>(node, of, state);
}

} // namespace pessoa::sql
