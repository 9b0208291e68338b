// The settings `where` with `delete_unmatched`, `key` and `value`: SQLite's expressions, as in `pessoa streams`.
#pragma once

#include "pessoa/connect/settings.hpp"
#include "services/connect/runtime/definition.hpp"

namespace pessoa::connect {

// Empty if none is given. Adds a warning for each expression that runs without checks.
record_transform read_expressions(settings& given, std::vector<std::string>& warnings);

} // namespace pessoa::connect
