// Builds the aggregate of one SELECT of a plan tree, and lets the expressions behind it read its columns. Throws refusal.
#pragma once

#include "services/sql/planner/logical_plan.hpp"
#include "services/sql/planner/plan.hpp"

namespace pessoa::sql {

class group_binder {
public:
  // `resolved` is grouped, and `grouped` are the columns of its FROM. The references outlive it.
  group_binder(const query_syntax& resolved, producers grouped, column_registry& registry, const plan& of);

  // Replaces the aggregates and keys in an expression by their columns.
  void rewrite(syntax& expression);
  // The same for the columns of the grouped rows that a subquery reads.
  void rewrite(logical_plan& subquery);

  // After the last rewrite. Its expressions still have their subqueries, and it has no input.
  logical_plan take_aggregate() { return std::move(aggregate_); }

private:
  void add_key(const syntax& key);
  [[nodiscard]] const column_definition* find_key(const syntax& node) const;
  [[nodiscard]] bool is_determined(const syntax& column) const;
  void rewrite_column(syntax& column);

  const query_syntax& query_;
  producers grouped_;
  column_registry& registry_;
  const plan& plan_;
  logical_plan aggregate_;
};

// Whether the expressions have the key of a table's row among them, or all columns of its described key.
bool have_key_of(const std::vector<const syntax*>& expressions, size_t source, const plan& of);

} // namespace pessoa::sql
