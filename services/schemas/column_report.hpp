// A topic's descriptions, as the commands and the HTTP API show them.
#pragma once

#include "services/program/json.hpp"
#include "services/schemas/topic_columns.hpp"

namespace pessoa::schemas {

struct column_report {
  std::optional<topic_columns> registered; // for readers that decode
  std::optional<topic_columns> published;
  std::optional<client::error> schema_error; // the registry could not be asked

  [[nodiscard]] bool empty() const { return !registered && !published; }
};

// `schemas` may be null. Errors: those of find_topic_columns() without schemas.
client::result<column_report> read_column_report(const client::cluster& cluster, const std::string& topic,
                                                 registry::schema_source* schemas);

// A warning about `schema_error`. Requires: there is one.
std::string describe_schema_error(const column_report& report);
// The description that takes precedence, with the other one as "published". Null if the report is empty.
program::json columns_as_json(const column_report& report);
// Tables for a terminal.
std::string columns_as_text(const column_report& report);

} // namespace pessoa::schemas
