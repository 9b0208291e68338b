// DISTINCT, ORDER BY and LIMIT. With a limit, it sorts no more rows than that.
#pragma once

#include "sql/execution/memory_budget.hpp"
#include "sql/planner/plan.hpp"

namespace pessoa::sql {

// Functions throw query_failure.
class result_sorter {
public:
  using result_sink = std::function<void(values)>;

  // `of` and `memory` outlive it.
  result_sorter(const plan& of, memory_budget& memory, result_sink emit);

  void add(values result);
  // Further results would not be emitted.
  [[nodiscard]] bool is_full() const { return plan_.limit && emitted_ >= *plan_.limit; }
  void finish();

private:
  [[nodiscard]] bool precedes(const values& a, const values& b) const;
  bool is_new(const values& result);

  const plan& plan_;
  memory_budget::account &distinct_memory_, &sort_memory_;
  result_sink emit_;
  std::set<std::string> seen_;
  std::deque<values> rows_; // with a limit, a heap whose front is the last in order
  uint64_t emitted_ = 0;
};

} // namespace pessoa::sql
