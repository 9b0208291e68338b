// Decides which manifests a new snapshot keeps, and which it writes. Pure.
#pragma once

#include "services/lake/manifest.hpp"

#include <set>
#include <string>
#include <vector>

namespace pessoa::lake {

// The part of a commit that concerns files.
struct file_changes {
  std::vector<file_ptr> added = {};
  std::set<std::string> removed = {}; // paths of data and delete files
  bool keeps_rows = false;            // it only rearranges them
};

struct snapshot_plan {
  std::vector<manifest_ptr> kept;
  std::vector<manifest> written; // without their paths and sizes
  json summary;
};

// Carried entries keep their sequence numbers; with new ones, delete files would no longer apply to them.
[[nodiscard]] snapshot_plan plan_snapshot(const std::vector<manifest_ptr>& before,
                                          const file_changes& changes, int64_t snapshot_id, int64_t sequence);

} // namespace pessoa::lake
