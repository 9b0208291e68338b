// Copies the live rows of data files into new ones.
#pragma once

#include "services/lake/data_writer.hpp"
#include "services/lake/record_rows.hpp"
#include "services/lake/table_content.hpp"
#include "services/lake/table_options.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace pessoa::lake {

// The size of a row group in memory.
inline size_t group_bytes_max(const table_options& options) {
  return std::min({options.memory_bytes / 8, options.file_bytes_max / 4, size_t{32} << 20U});
}

// Whether another row group may take the file beyond its size.
inline bool is_full(const data_writer& file, const table_options& options) {
  return file.written_bytes() + group_bytes_max(options) > options.file_bytes_max;
}

// Replaces files of one partition with as few as their live rows need. `from` is the layout that their rows are read in.
// Unless `to` is the same object, they are migrated, with `defaults`.
result<void> rewrite_files(table& of, table_content& content, const std::vector<std::string>& paths,
                           const row_layout& from, const row_layout& to, const table_options& options,
                           const field_defaults& defaults = {});

} // namespace pessoa::lake
