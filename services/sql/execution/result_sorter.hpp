// DISTINCT, ORDER BY, OFFSET and LIMIT. With a limit, it sorts no more rows than that and the offset.
#pragma once

#include "services/sql/execution/memory_budget.hpp"
#include "services/sql/planner/plan.hpp"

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
  void emit_or_skip(values result);

  const plan& plan_;
  memory_budget::account &distinct_memory_, &sort_memory_;
  result_sink emit_;
  std::set<std::string> seen_;
  std::deque<values> rows_; // with a limit, a heap whose front is the last in order
  uint64_t skipped_ = 0, emitted_ = 0;
};

} // namespace pessoa::sql
