// Rewrites an SQLite expression so that text is converted or refused wherever a number or a truth value is needed.
// For operands of the right types, the result is that of the expression as it was written.
#pragma once

#include "schema/base/result.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::expressions {

enum class expression_use : uint8_t {
  any,
  scalar, // -> acts as ->>
  number,
  condition
};

struct rewritten_expression {
  std::string sql;
  std::vector<std::string> terms; // of a condition: the parts that AND joins
};

// Requires: SQLite accepts `text`. Error: invalid_argument, with the part that cannot be checked.
result<rewritten_expression> rewrite_expression(std::string_view text, expression_use use);

} // namespace pessoa::expressions
