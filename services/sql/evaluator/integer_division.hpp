// Finds the numbers that are integers in PostgreSQL, so that their quotient has no fraction.
#pragma once

#include "services/sql/evaluator/expression.hpp"

namespace pessoa::sql {

// The size of the integer type that PostgreSQL would give it. 0: it has none, or that is unknown.
int32_t integer_bits_of(const expression& of);
// The same for the result of arithmetic on the operands, or of a choice among them.
int32_t integer_bits_of(const expressions& operands);

} // namespace pessoa::sql
