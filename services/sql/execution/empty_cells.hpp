// Turns empty text into NULL in the members that hold numbers, times or booleans, before any expression reads the row.
#pragma once

#include "services/sql/planner/plan.hpp"

namespace pessoa::sql {

member_content content_in(const value& cell);
// In all records of a query that ends. The member is a field of the source, or a star_member(). Throws query_failure.
using content_finder = std::function<member_content(const field& member)>;

class empty_cells {
public:
  // `source` outlives it. Without `find_content`, the plan has decided.
  empty_cells(const source_plan& source, content_finder find_content);

  void replace(values& columns);

private:
  bool means_null(size_t slot);
  bool means_null_in_star(const std::string& name, size_t slot);
  void replace_in_star(std::string& object, size_t slot);

  const source_plan& source_;
  content_finder find_content_;
  std::vector<empty_text> rules_; // by slot
};

} // namespace pessoa::sql
