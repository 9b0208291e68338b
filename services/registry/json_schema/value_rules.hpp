// The keywords of a JSON Schema that need exact numbers or regular expressions.
#pragma once

#include "services/registry/json_schema/schema_graph.hpp"

#include <functional>

namespace pessoa::registry::json_schema {

// Searches in linear time.
using text_pattern = std::function<bool(const std::string&)>;
// Empty if RE2 lacks the syntax, as for lookahead and backreferences.
text_pattern compile_pattern(std::string_view pattern);

// Why the number breaks a bound or multipleOf; empty if it does not.
std::string find_number_fault(const constraints& rules, const exact_number& number);

} // namespace pessoa::registry::json_schema
