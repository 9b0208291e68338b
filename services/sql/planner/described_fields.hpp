// Finds the fields that a statement reads in the description of their source.
#pragma once

#include "services/sql/planner/plan.hpp"

namespace pessoa::sql {

// For field::described. A member of the key has the type of its column.
const types::described_column* find_described(const source_plan& source, const field& wanted);

// Whether one of them has a default, or one of their parts.
bool has_defaults(const std::vector<types::described_column>& columns);
// Whether the query gives the field a default: its own, or that of a member around it.
bool has_default(const source_plan& source, const field& member);

// The first whose name `name` could be a slip for; null if there is none.
const types::described_column* find_similar_column(const std::vector<types::described_column>& columns,
                                                   const std::string& name);
// Whether a closed description lacks the column that the field is, or is a part of.
bool is_undescribed(const source_plan& source, const field& member);
// The similar member of a closed description that lacks the field.
std::optional<member_path> find_meant_path(const source_plan& source, const field& member);
// If so, neither name is a slip for the other.
bool are_both_described(const source_plan& source, const field& member, const member_path& other);

} // namespace pessoa::sql
