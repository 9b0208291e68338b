// All groups and windows of a query that ends, in memory. No record is late.
#pragma once

#include "services/sql/execution/group.hpp"
#include "services/sql/execution/memory_budget.hpp"

#include <map>

namespace pessoa::sql {

// Functions throw query_failure.
class group_table {
public:
  // `of` groups; it and `memory` outlive the table. `on_window` is called for each window of a record, and may throw.
  group_table(const plan& of, memory_budget& memory, std::function<void()> on_window);

  // `key`: group_key() of the input.
  void add(const std::string& key, const values& input);
  // Removes groups until one satisfies HAVING, and returns its result. None at the end.
  std::optional<values> take_result();

private:
  struct entry {
    window_bounds window;
    group totals;
    size_t memory = 0;
  };
  using entries = std::map<std::string, entry>;

  void add_to_window(const std::string& key, window_bounds window, const values& input);
  void add_to_session(const std::string& key, const values& input);
  void account_for(entries::value_type& changed);

  const plan& plan_;
  const grouping_plan& grouping_;
  memory_budget::account& memory_;
  std::function<void()> on_window_;
  entries entries_; // by the window's start and the key; sessions by the key and their end
  std::string buffer_;
};

} // namespace pessoa::sql
