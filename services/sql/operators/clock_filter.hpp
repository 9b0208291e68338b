// A view's comparison with now().
//
//   out(r) = in(r), if tested(r) compares with bound(now) as the plan asks
//
// It keeps its rows in the order of their tested values, so a step looks only at those between the last bound and the new one.
#pragma once

#include "services/sql/operators/row_operator.hpp"

namespace pessoa::sql {

operator_pointer make_operator(const operator_plan& node, const clock_filter_plan& of, run_state& state);

} // namespace pessoa::sql
