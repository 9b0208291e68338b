// Chooses a table's columns, from its topic's description or else from its records. Pure. docs/reference/connectors/iceberg-sink.md
#pragma once

#include "services/lake/record_resolver.hpp"

#include <string>
#include <vector>

namespace pessoa::lake {

// Columns on their way to a new schema. New fields have the id 0, and so has a field whose type cannot be promoted.
struct schema_draft {
  fields columns;
  std::vector<std::string> retyped =
      {}; // "total from long to decimal(38,9)"; the table must be rewritten for these
};

void follow_description(schema_draft& draft, const topic_types& types);
struct inference_rules {
  bool may_retype = true;     // else `retyped` says what it would have done
  bool keeps_misfits = false; // else a column that meets a value of another type becomes text
};

// Adds and widens the columns that the description leaves open, so that they hold these objects.
void follow_values(schema_draft& draft, const topic_types& types,
                   const std::vector<const json_value*>& objects, inference_rules rules);

} // namespace pessoa::lake
