// Finds the rows that updates and deletes replace. They are gathered, sorted, and merged with the index of each data file.
#pragma once

#include "client/core/split_keys.hpp"
#include "services/lake/record_rows.hpp"
#include "services/lake/table_content.hpp"

#include <algorithm>
#include <deque>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::lake {

class key_changes {
public:
  // `memory_bytes` bounds the entries of one run while it is built, and the tombstones that are remembered.
  explicit key_changes(size_t memory_bytes)
      : entries_max_(std::max<size_t>(memory_bytes / sizeof(key_entry), 1024)) {}

  // The number by which note() names the file with this path.
  uint32_t add_file(std::string path);
  static constexpr uint32_t tombstone = UINT32_MAX;
  void note(const client::received& record, uint32_t file, int64_t position);
  [[nodiscard]] size_t bytes() const { return changes_.size() * sizeof(change); }

  // Marks the rows that the noted versions replace, and forgets these. Requires: `content` has their files.
  result<void> apply(const table& of, const row_layout& layout, table_content& content);
  // Of a key that apply() has found in two partitions.
  [[nodiscard]] const std::optional<client::key_places>& split_key() const { return split_key_; }

private:
  struct change {
    key_entry entry;
    uint32_t file = 0, number = 0; // the latter keeps their order
    bool has_lost = false;
  };

  bool replaces(const key_entry& later, const key_entry& earlier, bool has_value);
  void drop(change& loser);
  void keep_latest();
  void compare_with_tombstones();
  result<void> index_file(const table& of, const row_layout& layout, content_file& file);

  size_t entries_max_;
  std::deque<change> changes_;
  std::vector<std::string> paths_;
  std::vector<content_file*> files_; // of those paths, during apply()
  // Sorted. Partitions are read side by side, so an older row of the key may still come from another one.
  std::vector<key_entry> tombstones_;
  std::optional<client::key_places> split_key_;
  spill_file runs_; // it must outlive the content's runs
};

} // namespace pessoa::lake
