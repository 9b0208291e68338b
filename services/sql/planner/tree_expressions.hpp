// Compiles the expressions of a plan tree: those of any query, the computed columns, and the planner's own operations.
// Throws refusal.
#pragma once

#include "services/sql/planner/logical_plan.hpp"
#include "services/sql/planner/operator_plan.hpp"
#include "services/sql/planner/row_scope.hpp"

namespace pessoa::sql {

class tree_expressions {
public:
  // `clauses` are all expressions of the tree. They and `out` outlive it.
  tree_expressions(const std::vector<const syntax*>& clauses, const plan_options& options, plan& out);

  [[nodiscard]] const expression_compiler& compiler() const { return rows_.compiler(); }
  // Also for a star.
  [[nodiscard]] expression compile_any(const syntax& node) const;
  // The value of a column of a map.
  [[nodiscard]] expression compile_column(const column_definition& column) const;
  [[nodiscard]] clock_filter_plan compile_clock_filter(const syntax& condition);
  // Reads the column that gets the elements of the list. `described` is their type, and may be null.
  [[nodiscard]] expression compile_elements(const column_definition& column, const expression& list,
                                            bool flattens, std::shared_ptr<const types::data_type> described);

  // From now on, the column has the type of `value`.
  void define(const column_definition& column, const expression& value);
  // From now on, `reader` reads the column.
  void define_as(const column_definition& column, expression reader);
  // Of a column of a source: its slot among the source's fields.
  [[nodiscard]] size_t slot_of(size_t column) const { return slots_.at(column); }

  // After the last expression.
  void finish(plan& out);

private:
  [[nodiscard]] std::optional<expression> resolve(const syntax& node);
  [[nodiscard]] std::optional<expression> compile_planned(const syntax& node) const;
  [[nodiscard]] expression compile_clock(const syntax& node) const;
  [[nodiscard]] expressions compile_arguments(const syntax& node) const;
  [[nodiscard]] expression compile_array(const syntax& node) const;
  [[nodiscard]] expression compile_element(const syntax& node);
  [[nodiscard]] expression compile_part(const syntax& node, const expression& holder, const expression& key);

  bool is_view_, is_in_clock_filter_ = false;
  const std::vector<source_plan>& sources_;
  row_scope rows_;
  std::map<size_t, expression> readers_; // of the computed columns
  std::map<size_t, size_t> slots_;
};

} // namespace pessoa::sql
