// Finds the description of a topic's records. docs/reference/columns.md
#pragma once

#include "pessoa/cluster.hpp"
#include "services/registry/record_codec.hpp"
#include "services/types/description.hpp"

namespace pessoa::schemas {

struct topic_columns {
  types::record_description description;
  std::string publisher; // "query totals", or "schema 3 of subject orders-value"
  bool is_from_registry = false;
};

// Waits after an outage of a source of schemas, and returns whether to try again.
using outage_handler = std::function<bool(const client::error&)>;

// The topic's newest schema in `schemas`, unless that is null or has none; else what its writer has published; else nothing.
// Blocks. Errors: those of admin::columns(); invalid_config for a description that cannot be used; a refusal of the source; and
// its outage (registry::is_outage()), unless `retries` waits that out.
client::result<std::optional<topic_columns>> find_topic_columns(const client::cluster& cluster,
                                                                const std::string& topic,
                                                                registry::schema_source* schemas,
                                                                const outage_handler& retries = {});

// Only the schema's, with the key of `published`. Errors: those of the source, but not_found.
client::result<std::optional<topic_columns>>
find_schema_columns(registry::schema_source& schemas, const std::string& topic,
                    const std::optional<topic_columns>& published);

} // namespace pessoa::schemas
