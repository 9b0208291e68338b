// Joins, and the outer rows that a subquery reads.
#pragma once

#include "services/sql/operators/row_operator.hpp"

namespace pessoa::sql {

// out(v) = 1 if a row of the join's left input has the values v, and else 0
class outer_rows_operator final : public row_operator {
public:
  outer_rows_operator(const operator_plan& node, const outer_rows_plan& of, run_state& state);

  // For a row of that input.
  void add(int64_t weight);
  void step() override;

private:
  std::vector<size_t> outer_columns_, own_columns_;
  memory_budget::account& memory_;
  state_table rows_{state_.tables, memory_}; // their weights
  state_table changed_{state_.tables,
                       memory_}; // in this step; the value is not empty if the row was present before
  std::string buffer_;
};

// `outer_rows` are those of its subquery, and outlive it.
operator_pointer make_join_operator(const operator_plan& node, const join_plan& of, run_state& state,
                                    std::vector<outer_rows_operator*> outer_rows);

} // namespace pessoa::sql
