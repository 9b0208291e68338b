// The keywords of drafts 4 to 2020-12, and the values that each takes.
#pragma once

#include "services/registry/json_schema/json_value.hpp"
#include "services/registry/json_schema/schema_graph.hpp"

namespace pessoa::registry::json_schema {

// A schema that names no draft may use the keywords of all.
enum class draft : uint8_t { v4, v7, v2019, v2020, unnamed };

draft draft_named(std::string_view uri);

// Null if the schema lacks the keyword, or its draft does.
const json_value* find_keyword(const json_value& schema, std::string_view keyword, draft version);

// Such as "required must be an array of strings"; empty if all known keywords have values of the right shape.
std::string wrong_keyword(const json_value& schema, draft version);

// Of the keyword `type`; 0 if it names an unknown type, or none.
type_set types_named(const json_value& type);
type_set type_of(const json_value& value);
// Requires: a number.
exact_number number_of(const json_value& value);

} // namespace pessoa::registry::json_schema
