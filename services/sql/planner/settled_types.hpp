// The type of a field without a description follows from its use, and otherwise from a sample of its values.
//
// If these are all numbers or times, its empty text is NULL, and "5" matches "5.00". The sample of a query that ends is all
// its records, which it reads only if the answer matters. That of a continuous query is taken once, and stored.
#pragma once

#include "services/sql/planner/plan.hpp"

namespace pessoa::sql {

// The same for all statements that read the field.
std::string sample_name(const std::string& topic, const field& member);
// For a member that a star passes on.
field star_member(std::string name);
// Whether the description leaves something open.
bool needs_sample(const source_plan& source, const field& member);

using sample_finder = std::function<field_sample(size_t source, const field& member)>;

// Decides whether the members match as numbers. Throws query_failure if that is right only for some of them.
void settle_matching(const plan& of, const linked_members& linked, const sample_finder& sample_of);
// Decides whether the empty text of the parts is NULL.
member_content settle_empty_text(const plan& of, const linked_parts& linked, const sample_finder& sample_of);

// Makes all decisions for a continuous query, by its samples. Throws query_failure.
void settle_types(plan& of);

} // namespace pessoa::sql
