// Describes the records that an INSERT writes: their columns, and which of those have the values of the record's key.
#pragma once

#include "services/sql/planner/plan.hpp"

namespace pessoa::sql {

// A query that only appends has no key. Requires: `of` is the complete plan of `resolved`.
types::record_description describe_results(const statement& resolved, const plan& of);

} // namespace pessoa::sql
