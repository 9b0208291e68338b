// Plans GROUP BY, and compiles the expressions that read a group. Throws refusal.
#pragma once

#include "services/sql/planner/row_scope.hpp"

namespace pessoa::sql {

class group_scope {
public:
  // `resolved`, `rows` and `out` outlive it. Requires: the joins are planned.
  group_scope(const statement& resolved, const row_scope& rows, rule_set rules, plan& out);
  group_scope(const group_scope&) = delete;
  group_scope& operator=(const group_scope&) = delete;

  [[nodiscard]] const expression_compiler& compiler() const { return compiler_; }
  // After the last expression: adds the aggregates that they use, and the definition of the state.
  void finish();

private:
  void plan_window(const syntax& call);
  void align_window(const syntax& call);
  [[nodiscard]] std::string name_window_start() const;
  [[nodiscard]] std::string define_buckets() const;
  void add_key(const syntax& key);
  std::optional<expression> resolve(const syntax& node);
  [[nodiscard]] expression key_column(size_t index) const;

  const statement& statement_;
  const expression_compiler& rows_;
  plan& plan_;
  grouping_plan& out_;
  bool follows_table_, follows_stream_; // neither: the query ends
  rule_set rules_;
  std::vector<const syntax*> key_nodes_;
  std::string time_text_;
  std::map<std::string, grouping_plan::total>
      totals_; // by text, so that the state does not depend on their order
  expression_compiler compiler_;
};

bool is_grouped(const statement& of);

} // namespace pessoa::sql
