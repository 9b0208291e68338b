// Whether a column would store another value than it is given. Pure.
#pragma once

#include "services/connect/connectors/postgres/target_table.hpp"

#include <string>
#include <string_view>

namespace pessoa::connect {

// For the usual forms of a JSON value, without asking the server. False: only the server can tell.
[[nodiscard]] bool is_surely_exact(const target_table::column& column, std::string_view json);

// The type in which the server reads the value once more for is_exact_sql(). Both require: the column has a rounding_type.
[[nodiscard]] const char* given_text_type(const target_table::column& column);
// SQL: whether the value `stored` means the same as `text`, from which it was read.
[[nodiscard]] std::string is_exact_sql(const target_table::column& column, const std::string& text,
                                       const std::string& stored);

} // namespace pessoa::connect
