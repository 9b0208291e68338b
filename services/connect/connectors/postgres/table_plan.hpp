// The changes that a target table needs before a sink can write to it: those that the sink makes, and those left to a person.
#pragma once

#include "services/connect/connectors/postgres/target_table.hpp"

namespace pessoa::connect {

struct table_rules {
  bool creates = false, allows_rounding = false;
};

struct table_change {
  std::string statement;
  // If the column's values cannot be converted: these keep it under another name, and add an empty one.
  std::vector<std::string> otherwise = {};
  std::vector<std::string> comments = {}; // statements that follow it, and are not reported
  friend bool operator==(const table_change&, const table_change&) = default;
};

struct table_plan {
  check_report report; // its problems block the sink
  std::vector<table_change> changes;
  notes warnings = {};

  // Adds a problem that these statements mend.
  void require(std::string problem, const std::vector<std::string>& statements);
};

// The schema and the rights, which do not depend on a description.
table_plan plan_table(const target_table& table, const table_rules& rules);

// For a missing table, which `creation` creates. It is empty while the columns are unknown.
table_plan plan_new_table(const target_table& table, const std::vector<table_change>& creation,
                          const table_rules& rules);

// For a table without a key, whose topic is a table.
error collects_versions(const target_table& table, const std::string& topic);
// All problems of a report in one error, whose remedy ends with the statements.
error as_one_error(const check_report& report);

// Quoted, in parentheses.
std::string column_list(std::vector<std::string> names);
std::string grant_changes(const target_table& table);
error view_prevents_type(const target_table& table, const target_table::column& column,
                         const std::string& type);

// In one transaction. Returns the statements that it has run: none if the table is no longer as it was found.
result<std::vector<std::string>> apply_changes(pg_connection& server, const target_table& table,
                                               const std::vector<table_change>& changes);

} // namespace pessoa::connect
