// The join of a stream's rows with a table as it is now. Nothing is stored, and a later change of the table revises nothing:
//
//   out(l, r) = in(l) for each row r of the table that matches l; in a left join, out(l, NULL) = in(l) if there is none
#pragma once

#include "services/sql/operators/row_operator.hpp"

namespace pessoa::sql {

// It has only the left input. The right one of `node` is the scan of a source in operator_hooks::tables.
operator_pointer make_lookup(const operator_plan& node, const join_plan& of, run_state& state);

} // namespace pessoa::sql
