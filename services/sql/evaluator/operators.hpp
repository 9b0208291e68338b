// The parts of the expression compiler. Each takes a node and its compiled arguments, and throws refusal.
#pragma once

#include "services/sql/evaluator/expression.hpp"

namespace pessoa::sql {

expression compile_operation(const syntax& node, expressions arguments, const expression_compiler& compiler);
expression compile_arithmetic(const syntax& node, expressions arguments, const expression_compiler& compiler);
expression compile_cast(const syntax& node, expressions arguments, const expression_compiler& compiler);
expression compile_call(const syntax& node, expressions arguments, const expression_compiler& compiler);
// to_char, to_date, to_number, and to_timestamp with a format.
expression compile_formatted(const syntax& node, expressions arguments, const expression_compiler& compiler);
// -> and ->>.
expression compile_arrow(const syntax& node, expressions arguments, const expression_compiler& compiler);
expression compile_coalesce(const syntax& node, expressions arguments, const expression_compiler& compiler);
expression compile_nullif(const syntax& node, expressions arguments, const expression_compiler& compiler);
// greatest and least.
expression compile_extreme(const syntax& node, expressions arguments, const expression_compiler& compiler);
// The left side of USING after several sources: the member of whichever has it.
expression compile_using(const syntax& node, expressions arguments, const expression_compiler& compiler);

// An expression that passes on one of the alternatives, which it converts to one type. It lacks only its function.
expression choice_among(expressions& alternatives, const expression_compiler& compiler, bool ordered = false);

// Comes before the arguments of a call, whose errors would mislead if it is an aggregate that we lack.
void check_function_exists(const syntax& call);

// A function of at most three arguments, which is NULL if one of them is. It may move from them.
using strict_arguments = std::array<value, 3>;
expression make_strict(type result, expressions arguments, std::function<value(strict_arguments&)> apply);

// The text of an argument that must not depend on a record. `what` names it in the refusal.
std::string constant_text(const expression& argument, const std::string& what);

// Throws data_error beyond 64 bits.
value add_intervals(const value& a, const value& b);
value divide_interval(const value& span, const decimal& divisor);

} // namespace pessoa::sql
