// Decides whether one name is a slip for another. The rule is narrow, because a match stops a query.
#pragma once

#include "services/sql/parser/syntax.hpp"

namespace pessoa::sql {

// Equal but for case, separators and one slip: two neighbours swapped or, in a name of four characters or more, a letter
// added, dropped or replaced. Digits tell names apart, as in line1 and line2.
bool are_similar(std::string_view a, std::string_view b);
// Step by step.
bool are_similar(const member_path& a, const member_path& b);

} // namespace pessoa::sql
