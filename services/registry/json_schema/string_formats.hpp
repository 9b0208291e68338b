// The values of the keyword `format`.
#pragma once

#include "services/registry/json_schema/value_rules.hpp"

#include <optional>

namespace pessoa::registry::json_schema {

// None for a format of the specification that we cannot check. An empty test for any other name, which is only an annotation.
std::optional<text_pattern> compile_format(std::string_view name);

} // namespace pessoa::registry::json_schema
