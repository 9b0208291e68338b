// A table's schema as Iceberg's metadata spells it.
#pragma once

#include "schema/base/json_io.hpp"
#include "services/lake/fields.hpp"
#include "services/lake/results.hpp"

#include <string>

namespace pessoa::lake {

using json = nlohmann::json;

// "decimal(10,2)", "timestamptz"; a nested type has only its kind.
[[nodiscard]] std::string type_name(const field& of);
// A struct, without a schema id.
[[nodiscard]] json schema_to_json(const fields& columns);
// Throws nlohmann's exceptions. Error: blocked, for a type that the sink does not write.
result<fields> schema_from_json(const json& schema);

// Gives new ids to the fields that have none, above `last_id`.
void assign_ids(fields& all, int32_t& last_id);

} // namespace pessoa::lake
