// The columns of a JSON Schema. They have no defaults, because `default` is an annotation that readers do not apply.
#pragma once

#include "services/registry/json_schema/schema_graph.hpp"
#include "services/types/description.hpp"

namespace pessoa::registry::json_schema {

// See describe_columns().
std::optional<types::record_description> columns_of(const node& root);

} // namespace pessoa::registry::json_schema
