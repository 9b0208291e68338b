// Compares two JSON Schemas. docs/reference/schema-formats.md has the rules.
#pragma once

#include "services/registry/json_schema/schema_graph.hpp"

namespace pessoa::registry::json_schema {

// Each as "PATH: REASON", with the path in the reader's schema.
std::vector<std::string> incompatibilities(const schema_graph& reader, const schema_graph& writer);
// See overlapping_json_branches().
std::vector<std::string> overlapping_branches(const schema_graph& next, const schema_graph& former);

} // namespace pessoa::registry::json_schema
