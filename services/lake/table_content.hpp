// The data files of a table and their dead rows, as they will be after the next commit.
#pragma once

#include "services/lake/key_index.hpp"
#include "services/lake/table.hpp"

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace pessoa::lake {

struct content_file {
  file_ptr file;
  bool is_staged = false;      // no commit has it yet
  std::vector<bool> dead = {}; // by position; empty if no row is
  int64_t dead_count = 0;
  bool has_new_dead = false;
  std::optional<std::vector<std::unique_ptr<key_run>>> keys = {}; // none: not indexed yet

  [[nodiscard]] bool is_dead(int64_t position) const {
    return !dead.empty() && dead[static_cast<size_t>(position)];
  }
  void kill(int64_t position);
};

class table_content {
public:
  // `of` outlives it.
  explicit table_content(table& of) : table_(of) {}

  // Follows the table's current snapshot. It does nothing while committed files have changes that are not committed.
  result<void> follow_table();

  // By path.
  [[nodiscard]] std::map<std::string, content_file>& files() { return files_; }
  [[nodiscard]] int64_t bytes() const;
  void add(const file_ptr& file);
  // A staged file is deleted at once.
  result<void> remove(const std::string& path);

  // Writes one delete file for each data file with new dead rows, and commits those and all staged files with `change`.
  result<void> commit(table_change change);

private:
  struct delete_file {
    std::set<std::string> targets; // paths of data files
  };

  [[nodiscard]] bool has_changed_committed_files() const;
  result<void> read_deletes(const data_file& file);
  result<file_ptr> write_deletes(const content_file& of);

  table& table_;
  std::map<std::string, content_file> files_;
  std::map<std::string, delete_file> deletes_;
  std::set<std::string> removed_;
};

} // namespace pessoa::lake
