// GROUP BY and DISTINCT. With g(k) = the input's rows that have the keys k:
//
//   out(k, aggregates(g(k))) = 1, if g(k) is not empty, or if there are no keys
//
// A window is a further key, and a row is in each of its windows. Results come at the step's end.
#pragma once

#include "services/sql/execution/group.hpp"
#include "services/sql/operators/row_operator.hpp"

namespace pessoa::sql {

// The part that its three forms share.
class grouping_operator : public row_operator {
public:
  grouping_operator(const operator_plan& node, const aggregate_plan& of, run_state& state);

protected:
  // Takes the row whose keys and inputs were just computed. `key` includes the window, unless that is a session.
  virtual void add(const std::string& key, window_bounds window, int64_t weight) = 0;

  [[nodiscard]] bool has_one_group() const { return plan_.keys.empty() && !plan_.window; }
  void set_keys(const values& keys, window_bounds window);
  // Throws data_error.
  void set_totals(std::span<const accumulator> totals);

  const aggregate_plan& plan_;
  memory_budget::account& memory_;
  values keys_, inputs_of_totals_; // of the present row

private:
  void take(size_t input, int64_t weight) final;
  [[nodiscard]] bool wants_input(size_t) const override { return true; }

  std::string key_, window_key_;
};

operator_pointer make_final_grouping(const operator_plan& node, const aggregate_plan& of, run_state& state);
operator_pointer make_changing_grouping(const operator_plan& node, const aggregate_plan& of,
                                        run_state& state);

} // namespace pessoa::sql
