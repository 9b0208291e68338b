// The committed state of one store of one task: a LevelDB table that is a cache of its changelog partition.
#pragma once

#include "client/core/metadata_cache.hpp"
#include "client/worker/write_receipt.hpp"
#include "persistence/table/table.hpp"
#include "services/streams/core/failure.hpp"
#include "services/streams/core/store.hpp"

namespace pessoa::streams {

// The directory of one worker: ROOT/APP/slot-N, the first that no other process has locked.
class state_directory {
public:
  static result<state_directory> open(persistence::storage_env& env, const std::string& root,
                                      const std::string& application);

  [[nodiscard]] persistence::storage_env& env() const { return *env_; }
  [[nodiscard]] const std::string& path() const { return path_; }
  static std::string table_name(const std::string& store, int32_t partition) {
    return joined(store, '-', partition);
  }
  // Removes the tables that are not in use, and were not at the call before.
  result<void> remove_unused(const std::set<std::string>& in_use);

private:
  state_directory(persistence::storage_env& env, std::string path,
                  std::unique_ptr<persistence::storage_env::lock> lock)
      : env_(&env), path_(std::move(path)), lock_(std::move(lock)) {}

  persistence::storage_env* env_;
  std::string path_;
  std::unique_ptr<persistence::storage_env::lock> lock_;
  std::set<std::string> unused_;
};

// All errors are those of the local disk, with the changelog's position and a remedy.
class local_state final : public committed_state {
public:
  // Filters serve only lookups; a table that is scanned uses their memory to compact less often.
  enum class access { lookups, scans };

  // `memory_bytes`: for LevelDB's buffers and cache.
  local_state(const state_directory& in, const std::string& store, const client::known_topic& changelog,
              int32_t partition, size_t memory_bytes, access usual = access::lookups);

  // Opens the table unless it is open, and empties it unless the changelog can bring it up to date. That ends at `end`.
  // Returns why a table was discarded, if one was.
  result<std::optional<std::string>> prepare(int64_t end);
  result<void> discard();
  // The changelog offset from which records are missing; -1: its start.
  [[nodiscard]] int64_t position() const { return table_->applied().value_or(-1); }
  // Of a record that the changelog had when the table last changed, at or after its position. Without that record, the
  // changelog may have another history. None: the table is new, or an earlier release has written it.
  [[nodiscard]] const std::optional<client::write_receipt>& receipt() const { return receipt_; }
  // It is stored with the next changes.
  void set_receipt(const client::write_receipt& receipt) { receipt_ = receipt; }
  // Error: the changelog has gone back, if it has put a new record at this offset.
  [[nodiscard]] result<void> check_new_record(int64_t offset) const;
  // The changelog's mark of deletions when the table was begun. It is stored with the next changes.
  void set_began_at(std::optional<int64_t> mark) { began_at_ = mark; }
  // The receipt stands in for an epoch.
  [[nodiscard]] client::reader_position stored_position() const {
    return {stored_id_, position(), -1, client::deletion_watch::resume(began_at_)};
  }

  // An estimate of the memory for LevelDB's indexes and for all filters.
  [[nodiscard]] size_t index_bytes() const { return 2 * table_->head().entries + table_->key_filter_bytes(); }

  result<void> apply(persistence::table_batch& changes, int64_t position);

  [[nodiscard]] bool empty() const override { return table_->head().entries <= 1; }
  std::optional<std::string> get(std::string_view key) override;
  void scan(std::string_view from, const visitor& visit) override;
  [[nodiscard]] uint64_t digest(std::string_view key, std::string_view value) const override {
    return persistence::entry_digest(as_bytes(key), as_bytes(value));
  }

private:
  result<std::optional<std::string>> open();
  [[nodiscard]] error disk_error(const pessoa::error& cause) const;

  persistence::storage_env& env_;
  std::string path_;
  client::topic_partition changelog_;
  std::string changelog_id_, stored_id_;
  bool changelog_is_restored_;
  std::optional<int64_t> began_at_;
  persistence::table_options table_options_;
  std::unique_ptr<persistence::table> table_;
  std::optional<client::write_receipt> receipt_;
};

} // namespace pessoa::streams
