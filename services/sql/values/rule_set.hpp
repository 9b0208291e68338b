// The numbered rules by which a query computes. A continuous query stores the number under which it began and keeps
// those rules, because a corrected result would not fit its state or its earlier results. CHANGELOG.md lists them.
#pragma once

#include <cstdint>

namespace pessoa::sql {

// Each has the corrections of those before it, so test with >=.
enum class rule_set : uint8_t {
  // Empty text is NULL only where it is converted, all windows are aligned to UTC, and sums of integers are numeric.
  first = 1,
  second = 2,
  // An interval moves a date on the wall clock, "007" never equals the JSON number 7, and greatest(x, '8') is a number.
  // Described columns have their types and defaults.
  third = 3,
  // Objects and arrays compare by value, described values of related types convert to one, and bytes are no text.
  // Only a SELECT and a view have these, because no earlier release has stored their results.
  fourth = 4,
  current = third // of a new query that stores its rules
};

} // namespace pessoa::sql
