// All that can be found out about a PostgreSQL source without a change: the common part of `check` and of opening.
#pragma once

#include "services/connect/connectors/postgres/captured_tables.hpp"
#include "services/connect/connectors/postgres/replication_slot.hpp"

namespace pessoa::connect {

inline constexpr const char* log_position_key = "log";

struct capture_settings {
  explicit capture_settings(settings& given);

  std::string connector;
  pg_login login;
  capture_scope scope;
  truncate_policy on_truncate;
  schema_forms forms;
  bool keeps_keys = true; // no schema encodes them
};

struct capture_inspection {
  pg_connection observer;
  std::optional<pg_connection> replication = {}; // none only with a problem
  log_identity log = {};
  std::optional<slot_state> slot = {};
  std::optional<capture_position> position = {};
  captured_tables tables = {};
  capture_findings found = {};
  bool needs_new_slot = false; // the log cannot be continued, and a snapshot of all tables was requested
};

// Without positions, what depends on them is not examined. An error means that nothing could be.
result<capture_inspection> inspect_capture(const capture_settings& of,
                                           const std::optional<positions>& committed);

} // namespace pessoa::connect
