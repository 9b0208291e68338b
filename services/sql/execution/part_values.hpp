// Finds the values of the fields that lie inside other fields, such as items[*].price, of which a record can have many.
//
// No expression reads these. They let the reader check and judge such a field as it does any other.
#pragma once

#include "services/sql/planner/plan.hpp"

namespace pessoa::sql {

class part_values {
public:
  // `source` outlives it.
  explicit part_values(const source_plan& source);

  [[nodiscard]] bool any() const { return !slots_.empty(); }
  // Gives each such field its first value in `columns`, which have the other fields, and marks it in `found`. A value that does
  // not fit its description comes first. JSON that is invalid has no parts. Unless it
  // `wants_all`, a field that only the rule for empty text concerns stays NULL in a record without such text.
  void find(values& columns, std::vector<bool>& found, bool wants_all);
  // Calls `visit` with rows that have the further values of the last record, and NULL in all other fields. It uses them up.
  void for_each_further_row(const std::function<void(values&)>& visit);

private:
  [[nodiscard]] bool may_have_empty_text(size_t slot, const values& columns) const;

  const source_plan& source_;
  std::vector<size_t> slots_;   // each follows its holder
  std::vector<values> values_;  // by slot
  std::vector<bool> is_wanted_; // by slot, for the last record
};

} // namespace pessoa::sql
