// The directory of a backup, locked for as long as this lives: by one backup, or by any number of restores.
#pragma once

#include "schema/access/access_records.hpp"
#include "services/backup/manifest.hpp"
#include "services/program/connection.hpp"

#include <optional>

namespace pessoa::backup {

class backup_directory {
public:
  enum class access : uint8_t { read, write }; // write creates a missing directory
  // Errors: directory_in_use; not_found (read: there is no finished backup); directory_foreign (write: it has other files);
  // those of decode_manifest() and of files.
  static client::result<backup_directory> open(const std::string& path, access how);

  // Nullopt until the first backup has finished.
  [[nodiscard]] const std::optional<manifest>& finished() const { return finished_; }
  [[nodiscard]] std::string path_of(const std::string& file_name) const { return path_ + "/" + file_name; }
  // Renames the manifest into place, and then removes the files that it does not name. Requires: those are synced.
  result<void> commit(const manifest& backup) const;

  [[nodiscard]] bool has_access_file() const;
  // Nullopt: there is no such file.
  [[nodiscard]] client::result<std::optional<access_changed>> read_access_file() const;
  result<void> write_access_file(const access_changed& all) const;

private:
  backup_directory(std::string path, int descriptor);
  client::result<void> read_manifest(access how);

  std::string path_;
  std::shared_ptr<const int> descriptor_; // holds the lock
  std::optional<manifest> finished_;
};

// Whether one of the shell patterns matches the name. No pattern matches all.
[[nodiscard]] bool is_selected(const std::vector<std::string>& patterns, const std::string& name);
// Error: not_found, for the first pattern that matches none of the names; `where` is "the cluster" or "the backup".
client::result<void> check_patterns(const std::vector<std::string>& patterns,
                                    const std::vector<std::string>& names, const std::string& where);

// The error with a remedy for the user of a backup, where the usual hint speaks of nodes.
[[nodiscard]] client::error with_hint(client::error why, std::string hint);

} // namespace pessoa::backup
