// The rules of the checking functions (checked_sql.hpp) for an operand that is text.
#pragma once

#include "services/expressions/checked_sql.hpp"
#include "services/types/number_text.hpp"

#include <cstdint>
#include <string_view>

namespace pessoa::expressions {

struct converted_text {
  enum class outcome : uint8_t {
    null,
    integer,
    real, // SQLite reads it, so that it is rounded exactly as a literal or a JSON number with the same digits
    unchanged,
    refused
  };
  outcome is = outcome::refused;
  int64_t integer = 0;
};

converted_text convert_text(std::string_view text, conversion to);

// -1, 0 or 1. Exact, also beyond the digits of a double.
int compare_decimals(const types::number_text& left, const types::number_text& right);

} // namespace pessoa::expressions
