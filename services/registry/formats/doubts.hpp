// Changes that pass as compatible, as in Confluent's registry, although readers can go wrong. Each is "PATH: REASON".
#pragma once

#include "services/registry/formats/parsed_schema.hpp"

namespace pessoa::registry {

// Both require that format. Decimals and times whose stored number gets another meaning:
std::vector<std::string> changed_avro_scales(const parsed_schema& next, const parsed_schema& former);
// New or wider branches of a oneOf that may take the values of another:
std::vector<std::string> overlapping_json_branches(const parsed_schema& next, const parsed_schema& former);

// Whether the outermost object has properties, and allows any others. Requires: a JSON Schema.
bool is_open_json_object(const parsed_schema& schema);

} // namespace pessoa::registry
