// Runs one statement over topics in memory, and keeps all that it gives.
#pragma once

#include "tests/sql/runner/memory_topics.hpp"

namespace pessoa::sql_cases {

struct settings {
  std::string zone = {};                      // empty: none is chosen
  int64_t now_micros = 1'767'614'400'000'000; // 2026-01-05T12:00:00Z
  bool skips_bad_records = false;
  size_t memory_bytes = size_t{256} << 20;
};

struct outcome {
  std::vector<std::string> rows = {}; // JSON objects
  // Each begins with its kind: refused, error, try, warning, notice or skipped.
  std::vector<std::string> messages = {};
};

// Throws format_error, with that line, for a statement that needs a node or a missing topic.
outcome run_statement(const line& statement, const memory_topics& topics, const settings& given);

} // namespace pessoa::sql_cases
