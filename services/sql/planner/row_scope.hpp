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
  // Gives `part`, which takes that step into the values of the holders, its members. If it `is_field`, and is not only an arrow's
  // result, its strings then follow the rules for fields. `written` names it in remedies. Requires: a plan tree.
  void trace_part(expression& part, const member_uses& holders, const path_step& step, bool is_field,
                  const std::string& written = {});
  // Marks the fields that are tested for NULL, or stand in coalesce. A plan tree calls it once its columns are defined.
  void note_null_tests();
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
  void watch_name(const syntax& column, bool has_tree);
  // Whether it is a column, or in a plan tree a part.
  [[nodiscard]] bool is_ingredient(const syntax& node) const;
  // The last of those in the node, or else `found`. It sets `reads_more` if anything else varies with the row.
  const syntax* only_ingredient(const syntax& node, const syntax* found, bool& reads_more) const;
  // The fields whose value such a node has.
  [[nodiscard]] std::vector<field_place> fields_behind(const syntax& node) const;
  // Visits those of each column and part that the value is made of, as in trim(a), but not of those that only choose it.
  void visit_ingredients(const syntax& node, const std::function<void(field_place)>& visit) const;
  // Null unless the condition reads one member, as text, and tells its empty text from numbers, times and NULL.
  [[nodiscard]] const syntax* member_searched_for_empty_text(const syntax& condition) const;
  // Compiles the condition so that it reads that member from the first slot of a row.
  [[nodiscard]] expression compile_probe(const syntax& condition, const syntax& member) const;

  // -- row_scope_parts.cpp ---
  // None unless it is the use of a field, or of an arrow that gives one.
  [[nodiscard]] std::optional<field_place> place_of(const member_use& use) const;
  // Returns its slot.
  size_t add_field(size_t source, field added);
  const std::shared_ptr<member_use>& arrow_use(field_place of);
  void find_in_holder(field_place of);
  field_place place_part(field_place holder, const path_step& step, bool is_field);
  void link_parts(const std::vector<field_place>& places);
  void decide_parts(plan& out) const;

  std::vector<const syntax*> clauses_;
  std::map<std::pair<size_t, std::string>, size_t> slots_; // by the column's source and text
  std::vector<member_uses> uses_;                          // by source and slot
  std::set<field_place> watched_slots_;                    // only arrows give their values; see watch_name()
  // The uses of the results of ->, by the field that has the same values.
  std::map<field_place, std::shared_ptr<member_use>> arrow_uses_;
  std::map<const member_use*, field_place> places_; // of both kinds of uses
  std::vector<std::set<field_place>> linked_parts_;
  std::vector<source_plan>& sources_;
  expression_compiler::resolver resolve_first_;
  expression_compiler compiler_;
};

// The field that a resolved column, star or header reads. Throws refusal.
field field_of(const syntax& node);
// Whether a column of that name is a part of the record, such as _key, and no member of its value.
bool is_record_part(const std::string& name);

// The column customer.name for customer->>'name'. None unless the node takes constant steps from a column.
std::optional<syntax> column_behind_arrows(const syntax& node);
// Whether the node takes a member or an element of a value that is not simply a field: by a name, subscripts or an arrow.
bool takes_part(const syntax& node);

// The operands of a chain of AND.
std::vector<syntax> conjuncts_of(const std::optional<syntax>& condition);

// Whether a resolved expression is a named member of a record's value.
bool is_value_member(const syntax& node);

// Sets `only_key` of the sources, whose records must satisfy the conditions. Requires: the fields have their uses.
void find_only_keys(const std::vector<syntax>& conditions, plan& out);

} // namespace pessoa::sql
