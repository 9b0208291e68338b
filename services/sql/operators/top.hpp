// ORDER BY, LIMIT, OFFSET, DISTINCT ON and the ranking functions. With n(r) = the rank of r among the rows with its keys:
//
//   out(r, n(r)) = in(r), if offset < n(r) <= rank_max
//
// Copies of a row have row numbers of their own. A query that ends breaks ties by arrival, and a view by the rows' bytes.
#pragma once

#include "services/sql/operators/row_operator.hpp"

namespace pessoa::sql {

operator_pointer make_operator(const operator_plan& node, const top_plan& of, run_state& state);

} // namespace pessoa::sql
