// The operators that turn each row into others on its own. They are linear: out(a + b) = out(a) + out(b).
#pragma once

#include "services/sql/operators/row_operator.hpp"

namespace pessoa::sql {

operator_pointer make_operator(const operator_plan& node, const one_row_plan& of, run_state& state);
operator_pointer make_operator(const operator_plan& node, const filter_plan& of, run_state& state);
operator_pointer make_operator(const operator_plan& node, const map_plan& of, run_state& state);
operator_pointer make_operator(const operator_plan& node, const unnest_plan& of, run_state& state);
operator_pointer make_operator(const operator_plan& node, const union_plan& of, run_state& state);

} // namespace pessoa::sql
