// Lets a number or a time in text match its other spellings, as "5" does "5.00", before any expression reads the row.
#pragma once

#include "services/sql/execution/empty_cells.hpp"

namespace pessoa::sql {

class member_spellings {
public:
  // `of` outlives it. Without `find_content`, the plan has decided.
  member_spellings(const plan& of, size_t source, content_finder find_content);

  void respell(values& columns);

private:
  struct matched_member {
    size_t slot = 0;
    std::optional<bool> has_numbers = {};
  };

  const plan& plan_;
  const source_plan& source_;
  content_finder find_content_;
  std::vector<matched_member> members_;
};

} // namespace pessoa::sql
