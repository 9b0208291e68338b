// Chooses a table's columns, from its topic's description or else from its records. Pure. docs/reference/connectors/iceberg-sink.md
#pragma once

#include "services/lake/scalars.hpp"
#include "services/types/description.hpp"

#include <optional>
#include <set>
#include <string>
#include <vector>

namespace pessoa::lake {

struct topic_types {
  std::optional<types::record_description> description;
  // Queries and loads call a column json if they do not know its type. Such a column is inferred.
  bool is_json_exact = false;
  // The columns that the sink's select computes. Those of json, or of numbers without a scale, are inferred.
  std::set<std::string> computed = {};
};

// Columns on their way to a new schema. New fields have the id 0, and so has a field whose type cannot be promoted.
struct schema_draft {
  fields columns;
  std::vector<std::string> retyped =
      {}; // "total from long to decimal(38,9)"; the table must be rewritten for these
};

void follow_description(schema_draft& draft, const topic_types& types);
// Adds and widens the columns that the description leaves open, so that they hold these objects. If it may not retype,
// `retyped` says what it would have done.
void follow_values(schema_draft& draft, const topic_types& types,
                   const std::vector<const json_value*>& objects, bool may_retype);

} // namespace pessoa::lake
