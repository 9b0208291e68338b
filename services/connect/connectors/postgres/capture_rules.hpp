// The requirements on tables and their publication, and the statements that meet them. No I/O.
//
// No statement that is run or advised here makes the server refuse the application's updates.
#pragma once

#include "services/connect/connectors/postgres/catalogue.hpp"

namespace pessoa::connect {

struct capture_findings : check_report {
  std::vector<std::string> own_statements; // which the source runs, if there is no problem
  // By topic: a table that is being captured has lost REPLICA IDENTITY FULL. That is a warning until a value is missing.
  std::map<std::string, error> identity_problems;

  void add_problem(std::string message, const std::vector<std::string>& remedy);
  // The first one.
  [[nodiscard]] result<void> verdict() const;
};

struct capture_history {
  std::string connector;
  std::set<std::string> topics; // of the tables that the log is being read for
  bool needs_log = false;       // so a publication that is missing cannot be created again
};

capture_findings examine_catalogue(const catalogue& seen, const capture_history& history);

} // namespace pessoa::connect
