// The settings that say how a table is written.
#pragma once

#include "services/lake/manifest.hpp"

#include <chrono>
#include <optional>
#include <string>

namespace pessoa::lake {

struct table_options {
  partitioning::unit partition_unit = partitioning::unit::none;
  std::string partition_column;
  bool rewrites_deletes = false; // copy on write
  bool does_upkeep = true;
  bool has_select = false;
  bool keeps_misfits = false;
  bool stops_at_bad_records = true;
  std::optional<std::chrono::milliseconds> keep_snapshots = {};
  size_t file_bytes_max = 0;
  size_t rewrite_bytes_max = 0; // of a table whose column gets another type
  size_t memory_bytes = 0;
};

} // namespace pessoa::lake
