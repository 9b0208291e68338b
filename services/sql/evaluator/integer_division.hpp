// Finds the divisions that keep their fraction here, and that PostgreSQL would do on integers.
#pragma once

#include "services/sql/evaluator/expression.hpp"

namespace pessoa::sql {

// The size of the integer type that PostgreSQL would give it. 0: it has none, or that is unknown.
int32_t integer_bits_of(const expression& of);
// The same for the result of arithmetic on the operands, or of a choice among them.
int32_t integer_bits_of(const expressions& operands);

// The text for the user, with both casts. Requires: the node is a division.
std::string explain_division(const syntax& node);

} // namespace pessoa::sql
