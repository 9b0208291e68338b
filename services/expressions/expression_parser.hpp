// Parses an expression that SQLite has accepted, with SQLite's precedence. It knows neither subqueries nor row values.
#pragma once

#include "schema/base/result.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::expressions {

struct expression_node {
  enum class form : uint8_t {
    number,
    string, // `word` is its content
    blob,
    name,      // a column, NULL, TRUE, FALSE or CURRENT_TIME and its like
    group,     // in parentheses
    prefix,    // - + ~ NOT
    infix,     // IS DISTINCT FROM is given as "is not", and its opposite as "is"
    pattern,   // LIKE and its like, with an escape as the third operand
    null_test, // ISNULL, NOTNULL, NOT NULL
    collate,
    between, // `word` is "between" or "not between"
    in,      // `word` is "in" or "not in"; the list follows the first operand
    call,
    cast,          // `word` is the type
    simple_case,   // the subject, then as searched_case
    searched_case, // each WHEN with its THEN, and ELSE if there is one
  };
  form is = form::name;
  std::string word;          // the operator or name, in lower case
  size_t begin = 0, end = 0; // in the expression
  std::vector<expression_node> operands;
};

// Error: invalid_argument, naming the token that it does not expect.
result<expression_node> parse_expression(std::string_view text);

} // namespace pessoa::expressions
