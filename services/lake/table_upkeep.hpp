// Merges a table's files, erases its deleted rows in time, and expires its snapshots.
#pragma once

#include "services/lake/merge_plan.hpp"
#include "services/lake/record_rows.hpp"
#include "services/lake/table_content.hpp"
#include "services/lake/table_options.hpp"

#include <chrono>

namespace pessoa::lake {

class table_upkeep {
public:
  // All outlive it. `layout` is that of the table's files.
  table_upkeep(table& of, table_content& content, const row_layout& layout, const table_options& options,
               connect::sink_events& events)
      : table_(of), content_(content), layout_(layout), options_(options), events_(events) {}

  // A row that is deleted or replaced leaves every file within this time, unless kept snapshots outlast it.
  void set_erasure_bound(std::chrono::milliseconds bound) { erasure_bound_ = bound; }

  // Before the first file is written. It also removes what earlier owners have left.
  result<void> claim();
  // Commits the staged files and dead rows with `change`.
  result<void> commit(table_change change);
  // Requires: nothing is staged.
  result<void> tidy();

private:
  [[nodiscard]] std::chrono::milliseconds snapshot_age() const;
  [[nodiscard]] bool is_erasure_due() const;
  [[nodiscard]] std::string next_dead_since(bool adds_dead_rows) const;
  result<bool> rewrite_planned(const merge_rules& rules, int64_t bytes_max);

  table& table_;
  table_content& content_;
  const row_layout& layout_;
  const table_options& options_;
  connect::sink_events& events_;
  std::chrono::milliseconds erasure_bound_ = std::chrono::milliseconds::max();
  uint64_t tidy_count_ = 0;
};

} // namespace pessoa::lake
