// Resolves the names of a query and its subqueries, and gives it the tree that its clauses spell. Throws refusal.
//
// A name of WITH is bound anew wherever it is used, so the tree shares no operator.
#pragma once

#include "services/sql/planner/logical_plan.hpp"
#include "services/sql/planner/name_scope.hpp"
#include "services/sql/planner/planner.hpp"

namespace pessoa::sql {

struct bound_query {
  logical_plan rows;
  result_items results;
};

class binder {
public:
  // It adds a source to `out` for each scan. All three outlive it.
  binder(const plan_options& options, column_registry& registry, plan& out)
      : options_(options), registry_(registry), out_(out) {}

  // Each result is a column of its own, which nothing else reads.
  bound_query bind_statement(const statement& query);

private:
  enum class use : uint8_t {
    statement,
    subquery, // each result is a column
    branch    // a result can also be a string or NULL, which takes the type of the other branches
  };
  // Joins the rows of an expression with one of its subqueries.
  struct pending_join {
    logical_plan subquery;
    std::optional<syntax> mark = {}; // none: the subquery has one row, whose columns the expression reads
  };
  using pending_joins = std::vector<pending_join>;
  class select_binder;

  bound_query bind(const query_syntax& query, const name_scope* outer, use purpose);
  bound_query bind_union(const query_syntax& query, const name_scope* outer);
  void take_subscripts(syntax& expression);
  // A star over a closed description becomes its columns. False if there is another star.
  bool expand_stars(result_items& results);

  // -- FROM (bind_sources.cpp) ---
  logical_plan bind_sources(const std::vector<source_syntax>& sources, name_scope& scope,
                            const name_scope* outer);
  logical_plan bind_source(const source_syntax& source, name_scope& scope, const name_scope* outer);
  void bind_join(logical_plan& left, logical_plan right, const source_syntax& source,
                 std::vector<syntax> conditions, const name_scope& scope);
  void bind_unnest(logical_plan& rows, const source_syntax& source, syntax call, name_scope& scope);
  // Returns the element's column, and that of its position.
  std::pair<syntax, syntax> add_unnest(logical_plan& rows, syntax call, std::string name);

  // -- subqueries of expressions (bind_subqueries.cpp) ---
  // Replaces those of a resolved expression by columns. `is_filter`: it is a condition, so NULL counts as false.
  void take_subqueries(syntax& expression, const name_scope& scope, bool is_filter, pending_joins& out);
  syntax take_scalar(const syntax& node, const name_scope& scope, pending_joins& out);
  syntax take_comparison(const syntax& node, const name_scope& scope, bool is_filter, pending_joins& out);
  syntax take_existence(logical_plan subquery, size_t position, pending_joins& out);
  bound_query bind_compared(const syntax& node, const name_scope& scope);
  void join_all(logical_plan& rows, pending_joins joins);
  // Both of those at once.
  void join_subqueries(logical_plan& rows, syntax& expression, const name_scope& scope,
                       bool is_filter = false);
  void add_conditions(logical_plan& rows, std::vector<syntax> conditions, const name_scope& scope);

  const plan_options& options_;
  column_registry& registry_;
  plan& out_;
  bool is_stored_ = false; // its results go to a topic
  size_t queries_ = 0;
};

} // namespace pessoa::sql
