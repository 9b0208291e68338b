// The operators of one plan tree, joined together. It does no I/O, and has no clock.
//
// A query that ends is one step, during which it asks for each source's records. A view takes records at any time, and its
// results are complete after each step. Functions throw query_failure, and whatever the hooks throw.
#pragma once

#include "services/sql/operators/join.hpp"
#include "services/sql/operators/scan.hpp"

namespace pessoa::sql {

class dataflow final : private row_sink {
public:
  // Takes the values of tree_plan::results, or else the inputs of plan::grouping.
  using result_sink = std::function<void(values, int64_t weight)>;

  // `of` has a tree. It and `memory` outlive this.
  dataflow(const plan& of, memory_budget& memory, operator_hooks hooks, result_sink emit);

  [[nodiscard]] scan_operator& scan(size_t source) const { return *scans_.at(source); }
  [[nodiscard]] state_store& tables() { return state_.tables; }
  // For a view, before a step.
  void set_clock(int64_t now_micros) { state_.columns[clock_column] = time_value{now_micros}; }
  void step() { root_->step(); }

private:
  operator_pointer build(const operator_plan& node);
  void push(int64_t weight) override;
  [[nodiscard]] bool wants_rows() const override { return true; }

  run_state state_;
  result_sink emit_;
  std::vector<scan_operator*> scans_;                              // by source
  std::map<size_t, std::vector<outer_rows_operator*>> outer_rows_; // by subquery, until its join is built
  std::vector<const order_watch*> ended_sources_;
  operator_pointer root_;
};

} // namespace pessoa::sql
