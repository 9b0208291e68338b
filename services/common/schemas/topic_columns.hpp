// Finds the description of a topic's records. docs/reference/columns.md
#pragma once

#include "pessoa/cluster.hpp"
#include "services/registry/record_codec.hpp"
#include "services/sql/columns/description.hpp"

namespace pessoa::cli {

struct topic_columns {
  sql::record_description description;
  std::string publisher; // "query totals", or "version 3 of subject orders-value"
  bool is_from_registry = false;
};

// The topic's newest schema in `schemas`, unless that is null or has none; else what its writer has published; else nothing.
// `warn` hears of a description that cannot be used. Blocks. Errors: those of admin::columns(), and of the source.
client::result<std::optional<topic_columns>> find_topic_columns(const client::cluster& cluster,
                                                                const std::string& topic,
                                                                registry::schema_source* schemas,
                                                                const registry::warning_handler& warn);

} // namespace pessoa::cli
