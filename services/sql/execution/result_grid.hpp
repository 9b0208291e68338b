// Collects results for outputs that name all columns first. With a star, the columns are known only after the last row.
#pragma once

#include "services/sql/execution/memory_budget.hpp"
#include "services/sql/planner/plan.hpp"

#include <map>

namespace pessoa::sql {

class result_grid {
public:
  // `of` and `memory` outlive it. `remedy` is for too many rows.
  result_grid(const plan& of, memory_budget& memory, std::string remedy);

  // Throws query_failure.
  void add(values result);

  // In the order in which they first appeared.
  [[nodiscard]] std::vector<std::string> columns() const;
  [[nodiscard]] size_t size() const { return rows_.size(); }
  // A value for each column.
  [[nodiscard]] values row_at(size_t index) const;

private:
  const plan& plan_;
  memory_budget::account& memory_;
  std::map<std::string, size_t> positions_;
  std::deque<std::string> rows_; // encoded pairs of a position and a value
  std::string buffer_;
};

} // namespace pessoa::sql
