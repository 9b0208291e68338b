// The directory of one log: creates its segments, and reads and replaces its small files (log_files.hpp).
//
// It keeps no state, so any thread may use it. All functions that return a result block.
#pragma once

#include "persistence/log/epoch_lineage.hpp"
#include "persistence/log/segment_list.hpp"

namespace pessoa::persistence {

class log_directory {
public:
  log_directory(storage_env& env, std::string path, partition_key key)
      : env_(env), path_(std::move(path)), key_(key) {}

  [[nodiscard]] storage_env& env() const { return env_; }
  [[nodiscard]] const partition_key& key() const { return key_; }
  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] std::string path_of(std::string_view name) const { return path_ + "/" + std::string{name}; }
  // How messages name the log.
  [[nodiscard]] std::string log_name() const { return "log " + path_; }
  // A report keeps the first loss only.
  void report_loss(const std::string& what, recovery_report& report) const;

  // Makes the names in the directory durable.
  result<void> sync() const { return env_.sync_directory(path_); }
  // Makes the directory's own name durable.
  result<void> sync_parent() const { return env_.sync_directory(parent_directory(path_)); }

  // Does not touch the disk.
  [[nodiscard]] std::shared_ptr<segment> segment_at(offset base) const;
  // An empty segment whose name is durable. After disk_full the call can be repeated.
  result<segment_entry> create_segment(offset base) const;
  // Makes the index durable. If it cannot be written it is removed, so that no start trusts its old content.
  result<void> sync_or_remove_index(segment& of) const;

  // Errors of reading: not_found, corrupt_data, unsupported_version, storage_failed.
  result<log_state> read_state() const;
  result<epoch_lineage> read_epochs(std::string_view name = "epochs") const;
  // The checkpoint of the last clean stop; nullopt if it is missing, damaged, or of another generation.
  result<std::optional<log_checkpoint>> read_checkpoint(uint32_t generation) const;

  // Each is durable when it returns.
  result<void> save_state(const log_state& state) const;
  result<void> save_epochs(const epoch_lineage& epochs) const;
  result<void> save_checkpoint(const log_checkpoint& checkpoint) const;

private:
  storage_env& env_;
  std::string path_;
  partition_key key_;
};

} // namespace pessoa::persistence
