// The settings `where`, `key` and `value`: SQLite's expressions, as in `pessoa streams`.
#pragma once

#include "connect/runtime/definition.hpp"
#include "pessoa/connect/settings.hpp"

namespace pessoa::connect {

// Empty if none is given. A tombstone passes `where` and `value` unchanged.
record_transform read_expressions(settings& given);

// Of a valid expression.
bool reads_value(const std::string& expression);

} // namespace pessoa::connect
