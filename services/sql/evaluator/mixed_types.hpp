// Brings described values of related types to one type, where they meet in one result. Throws refusal.
#pragma once

#include "services/sql/evaluator/expression.hpp"

namespace pessoa::sql {

// As in PostgreSQL, a date beside a timestamp is its midnight, and a time without a zone beside an instant is an instant.
// Text is padded if the first alternative is. Bytes get the spelling of the first, and arrays of different types become JSON.
void fit_mixed_types(expressions& alternatives, const expression_compiler& compiler);

// Whether it is described as bytes.
bool is_bytes(const expression& of);
// Its bytes as text, for joining them with those of `beside`, which is_bytes(). It may also be a string constant or NULL.
expression raw_bytes_beside(expression of, const expression& beside, const expression_compiler& compiler);
// The cell of that type for those bytes.
std::string spell_bytes(std::string_view raw, const types::data_type& type);
// || on bytes. None if the operands are joined otherwise.
std::optional<expression> compile_bytes_concatenation(const expressions& operands,
                                                      const expression_compiler& compiler);

} // namespace pessoa::sql
