// Finds in the conditions of a join what lets it look rows up: keys, and bounds of time. Throws refusal.
#pragma once

#include "services/sql/planner/plan.hpp"

namespace pessoa::sql {

// A bit for each side of the join that an expression reads: 1 for the first, 2 for the second.
using side_finder = std::function<uint32_t(const syntax&)>;

// It casts the operands of the bounds to times. None unless there is a lower and an upper one.
std::optional<stream_join_plan> find_time_bound(std::vector<syntax>& conditions, const side_finder& sides_of,
                                                const expression_compiler& compiler);

struct key_pair {
  expression first, second;
  bool has_type; // otherwise their values decide how they compare
};
// For `first = second`: both give the same join key if they are equal.
key_pair compile_keys(const syntax& first, const syntax& second, const expression_compiler& compiler);

[[noreturn]] void refuse_cross_product(size_t position, bool follows_comma);

} // namespace pessoa::sql
