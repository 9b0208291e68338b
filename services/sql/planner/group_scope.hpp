// Plans GROUP BY, and compiles the expressions that read a group. Throws refusal.
#pragma once

#include "services/sql/planner/row_scope.hpp"

namespace pessoa::sql {

class group_scope {
public:
  // `resolved`, `rows` and `out` outlive it. Requires: the joins are planned.
  group_scope(const statement& resolved, const row_scope& rows, plan& out);
  group_scope(const group_scope&) = delete;
  group_scope& operator=(const group_scope&) = delete;

  [[nodiscard]] const expression_compiler& compiler() const { return compiler_; }
  // After the last expression: adds the aggregates that they use, and the definition of the state.
  void finish();

private:
  void plan_window(const syntax& call);
  void add_key(const syntax& key);
  std::optional<expression> resolve(const syntax& node);

  const statement& statement_;
  const expression_compiler& rows_;
  plan& plan_;
  grouping_plan& out_;
  std::vector<const syntax*> key_nodes_;
  std::string time_text_;
  std::map<std::string, grouping_plan::total>
      totals_; // by text, so that the state does not depend on their order
  expression_compiler compiler_;
};

bool is_grouped(const query_syntax& of);
// For a column that is used behind GROUP BY, and is none of its keys.
[[noreturn]] void refuse_ungrouped(const syntax& node, const query_syntax& in);

// These read a group's key from the row's first values, and the result of an aggregate.
expression key_column(const expression& key, size_t slot);
expression total_column(const aggregate& total, size_t index, size_t slot, std::string label);

} // namespace pessoa::sql
