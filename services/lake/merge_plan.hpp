// Chooses the data files to rewrite. Pure.
#pragma once

#include "services/lake/manifest.hpp"

#include <string>
#include <vector>

namespace pessoa::lake {

struct merge_candidate {
  file_ptr file;
  int64_t dead_rows = 0;
};

struct merge_rules {
  int64_t file_bytes_max = 0;
  bool tolerates_dead_rows = true; // up to a quarter of a file
  bool merges_small_files = true;
};

// Each group has the paths of files of one partition, which are to be rewritten together.
[[nodiscard]] std::vector<std::vector<std::string>> plan_merges(const std::vector<merge_candidate>& files,
                                                                const merge_rules& rules);

} // namespace pessoa::lake
