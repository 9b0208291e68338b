// The commits of one table. Safety does not depend on this owner being the only one. docs/internals/protocols/lake.md
//
// It has no clock, thread or I/O of its own. Its calls block, and may throw nlohmann's exceptions for malformed metadata.
#pragma once

#include "services/lake/catalog.hpp"
#include "services/lake/snapshot_plan.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace pessoa::lake {

// All that one commit changes. Its files are stored already.
struct table_change {
  file_changes files = {};
  std::set<std::string> needed = {};        // the data files from which it deletes rows
  std::set<std::string> known_deletes = {}; // the delete files that it has taken into account
  std::optional<fields> columns = {};       // new fields have their ids
  int32_t last_column_id = 0;
  std::optional<partitioning> spec = {};
  std::optional<table_offsets> offsets = {};
  std::map<std::string, std::string> properties = {};
};

// After any error, the object must be dropped: the next one plans from the table as it is.
class table {
public:
  using store_maker = std::function<result<std::shared_ptr<file_store>>(const std::string& location)>;
  table(std::unique_ptr<catalog> in, store_maker make_store, surroundings world)
      : catalog_(std::move(in)), make_store_(std::move(make_store)), world_(std::move(world)) {}

  // False: it does not exist. Changes nothing. Error also: blocked, if it is not a table of this topic.
  result<bool> open(const std::string& topic);
  // Creates it if it is missing, and opens it.
  result<void> create(const std::string& topic, fields columns, json properties);
  // Follows the commits of others. Error also: unavailable, if they have changed the owner, the offsets or the schema.
  result<void> refresh();

  // Before the first file is written: takes the next epoch, at which earlier owners stop.
  result<void> claim();
  [[nodiscard]] bool is_claimed() const { return is_claimed_; }
  // A new name that has the epoch. `folder` ends with a slash.
  [[nodiscard]] std::string new_name(const char* folder, const char* extension);
  // Atomic, and at most once. Error also: unavailable, if the change no longer fits the table.
  result<void> commit(const table_change& change);
  result<void> announce() { return catalog_->announce(metadata_); }

  // These two do nothing in a protected table.
  // Drops the snapshots that were replaced so long ago, and deletes the files in the table's location that only they used.
  result<void> expire(std::chrono::milliseconds age);
  // Deletes the files of earlier epochs that no snapshot uses. Requires: is_claimed().
  result<void> remove_leftovers();
  // Each is given once.
  connect::notes take_warnings() { return std::exchange(warnings_, {}); }

  [[nodiscard]] int64_t now_ms() const { return world_.now_ms(); }
  [[nodiscard]] const table_metadata& metadata() const { return metadata_; }
  [[nodiscard]] const fields& columns() const { return columns_; }
  [[nodiscard]] const std::vector<partitioning>& specs() const { return specs_; }
  [[nodiscard]] const table_offsets& offsets() const { return offsets_; }
  [[nodiscard]] file_store& store() const { return *store_; }
  // Of the current snapshot, by path.
  [[nodiscard]] std::map<std::string, file_ptr> live_files() const;
  // In the store. Error: blocked, for a file outside the table's location.
  result<std::string> name_of(const std::string& path) const;
  // Of a file in the store. Error also: blocked, if it is missing although no other writer has changed the table.
  result<void> read_range(const std::string& name, int64_t position, std::span<char> into) const;

private:
  struct attempt;

  result<table_metadata> load_again();
  result<void> check_unchanged(const table_metadata& newer) const;
  result<void> check_files(const table_change& change) const;
  result<void> adopt(table_metadata newer);
  result<void> read_current_manifests();
  result<void> commit_as(const table_change& change, int64_t epoch);
  result<attempt> prepare(const table_change& change, int64_t epoch, const std::string& commit_id);
  result<std::string> upload(const char* extension, int64_t epoch, std::string_view content);
  result<void> check_conditional_writes();

  [[nodiscard]] error missing_file(const std::string& path) const;
  result<std::string> read_file(const std::string& path) const;
  result<std::vector<manifest>> read_list(const json& snapshot) const;
  result<void> read_entries(manifest& into) const;
  // Of the manifest lists, manifests, live files and statistics of all snapshots.
  result<std::set<std::string>> used_names();
  bool may_delete_files();
  result<void> remove_unused(const std::string& name);
  // Turns a lasting refusal into a warning.
  result<void> tolerate(result<void> outcome);
  void warn_once(const std::string& subject, std::string text);

  std::unique_ptr<catalog> catalog_;
  store_maker make_store_;
  surroundings world_;
  std::shared_ptr<file_store> store_;
  table_metadata metadata_;
  fields columns_;
  std::vector<partitioning> specs_;
  table_offsets offsets_;
  std::vector<manifest_ptr> manifests_; // of the current snapshot
  json manifests_snapshot_;             // its id
  // By the path of a manifest list or a manifest: the paths in it.
  std::map<std::string, std::vector<std::string>> paths_in_;
  std::vector<std::string> uncommitted_; // the names that it has given since its last commit
  connect::notes warnings_;
  std::set<std::string> warned_of_;
  bool is_claimed_ = false;
};

} // namespace pessoa::lake
