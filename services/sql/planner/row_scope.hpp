// Compiles the expressions that read records, before any aggregate. Throws refusal.
#pragma once

#include "services/sql/planner/planner.hpp"

#include <map>

namespace pessoa::sql {

class row_scope {
public:
  // Gives each source of `out` the fields that the resolved `clauses` read, in an order that only depends on their names.
  // The clauses outlive it. `resolve` gets each node first, and must take the computed columns.
  row_scope(std::vector<const syntax*> clauses, const plan_options& options, plan& out,
            expression_compiler::resolver resolve = {});
  row_scope(const row_scope&) = delete;
  row_scope& operator=(const row_scope&) = delete;

  [[nodiscard]] const expression_compiler& compiler() const { return compiler_; }
  // Also for a star, whose value is the record's whole object.
  [[nodiscard]] expression column(const syntax& node) const;
  // The same, with NULL in each described column where an outer join has found no record.
  [[nodiscard]] expression padded_star(const syntax& node) const;
  [[nodiscard]] size_t slot_of(const syntax& node) const { return slots_.at({node.source, to_text(node)}); }
  // After the last expression: gives each field its use, and the meaning of its empty text.
  void decide_members(plan& out) const;
  // Also after the last expression.
  [[nodiscard]] std::vector<linked_members> links() const;

private:
  void for_each_node(const std::function<void(const syntax&)>& visit) const;
  // Its index in a row, and its slot there.
  [[nodiscard]] std::pair<size_t, size_t> place_of(const syntax& node) const;
  [[nodiscard]] std::optional<expression> resolve(const syntax& node) const;
  [[nodiscard]] expression arrow(const syntax& node, const syntax& named) const;
  void watch_name(const syntax& column, source_plan& source);
  // Null unless the condition reads one member, as text, and tells its empty text from numbers, times and NULL.
  [[nodiscard]] const syntax* member_searched_for_empty_text(const syntax& condition) const;

  std::vector<const syntax*> clauses_;
  std::map<std::pair<size_t, std::string>, size_t> slots_; // by the column's source and text
  std::vector<member_uses> uses_;                          // by source and slot
  std::set<std::pair<size_t, size_t>> watched_slots_;      // with their sources; see watch_name()
  // The uses of the results of ->, by the source and slot of the field that has the same values.
  std::map<std::pair<size_t, size_t>, std::shared_ptr<member_use>> arrow_uses_;
  const std::vector<source_plan>& sources_;
  expression_compiler::resolver resolve_first_;
  expression_compiler compiler_;
};

// The field that a resolved column, star or header reads. Throws refusal.
field field_of(const syntax& node);
// Whether a column of that name is a part of the record, such as _key, and no member of its value.
bool is_record_part(const std::string& name);

// The column customer.name for customer->>'name'. None unless the node takes constant steps from a column.
std::optional<syntax> column_behind_arrows(const syntax& node);
// The column whose value the node has, if it has that of one.
std::optional<syntax> column_behind(const syntax& node);

// The operands of a chain of AND.
std::vector<syntax> conjuncts_of(const std::optional<syntax>& condition);

// Whether a resolved expression is a named member of a record's value.
bool is_value_member(const syntax& node);

// Sets `only_key` of the sources, whose records must satisfy the conditions. Requires: the fields have their uses.
void find_only_keys(const std::vector<syntax>& conditions, plan& out);

} // namespace pessoa::sql
