// A keyed table that a log is folded into, in LevelDB, under the rules that make LevelDB 1.23 safe to use
// (decision record 0001): it holds only what its log can rebuild.
//
// Promises
//  - After open, the entries are exactly those of one position in the log, applied(); the caller folds in
//    what follows. That is checked, not assumed: every block's checksum, and the digest of all entries
//    against the table's head.
//  - A table in doubt (damaged, incomplete, older than it should be) is thrown away and begins empty; never
//    repaired.
//  - A synced write that was answered with ok survives power loss, or the next open says that it throws the
//    table away.
//  - The first failed write, sync or read ends the table: from then on every call says storage_failed until
//    it is opened anew. A failed write is unknown, never undone (failures S1, S6, S8).
//
// Does not: take snapshots (LevelDB 1.23's compaction is wrong with them), reuse logs, repair, or share
// itself: one caller at a time, on a thread that may block. Opening reads the whole table.
// docs/internals/formats/table.md describes what lies on disk.
#pragma once

#include "persistence/env/storage_env.hpp"
#include "persistence/table/key_filter.hpp"
#include "persistence/table/table_head.hpp"
#include "schema/limits.hpp"

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace leveldb {
class Cache;
class DB;
class FilterPolicy;
} // namespace leveldb

namespace pessoa::persistence {

class compaction_gate;

// Keys and values together. The largest record batch of a log fits.
inline constexpr size_t table_batch_bytes_max = 2 * message_bytes_max;

struct table_options {
  size_t write_buffer_bytes = 4 << 20;
  size_t cache_bytes = 8 << 20;
  size_t file_bytes = 2 << 20;
  bool bloom_filters = false;          // for users that often look for absent keys
  size_t key_filter_bytes = 0;         // likewise; the most memory for key_filter.hpp
  bool reads_start_compactions = true; // false for large tables with many lookups: compaction_gate.hpp
  // The position that the table had reached, if the caller knows it: an older table has lost writes.
  std::optional<int64_t> applied_at_least;
};

// Changes to be made together. The last one to a key wins.
class table_batch {
public:
  void put(std::string_view key, std::string_view value);
  void remove(std::string_view key);
  // Saves the search for the former value. `former`: its entry_digest(); nullopt: the table lacks the key. Requires: that is true;
  // else the next open discards the table.
  void replace(std::string_view key, std::optional<std::string_view> value, std::optional<uint64_t> former);
  [[nodiscard]] bool empty() const { return changes_.empty(); }

private:
  friend class table;
  enum class former_entry : uint8_t { unknown, absent, known };
  struct key_change {
    uint32_t begin = 0, key_size = 0, value_size = 0; // in text_
    bool removes = false;
    former_entry former = former_entry::unknown;
    uint64_t former_digest = 0;
  };
  void change(std::string_view key, std::optional<std::string_view> value, former_entry former,
              uint64_t digest = 0);
  [[nodiscard]] std::string_view key_of(const key_change& of) const {
    return {text_.data() + of.begin, of.key_size};
  }
  [[nodiscard]] std::string_view value_of(const key_change& of) const {
    return {text_.data() + of.begin + of.key_size, of.value_size};
  }
  // The last change of each key, in the order of the keys.
  [[nodiscard]] std::vector<const key_change*> final_changes() const;

  std::string text_;
  std::vector<key_change> changes_;
  size_t bytes_ = 0;
};

enum class table_sync : uint8_t {
  now,   // on disk when write() returns
  later, // a power loss may take the table back to an earlier position, or make the next open throw it away
};

class table {
public:
  struct opened {
    std::unique_ptr<table> store;
    // Set if the old table was discarded: the reason. The caller refills it from the log.
    std::optional<std::string> rebuild;
  };
  // Opens or creates the table in the directory `path`, whose parent exists. Errors: storage_failed,
  // disk_full, directory_in_use; unsupported_version (untouched). Blocking, as everything below.
  static result<opened> open(storage_env& env, const std::string& path, table_options options = {});
  // Removes a table, durably by name. Requires: it is closed.
  static result<void> discard(storage_env& env, const std::string& path);
  ~table(); // without close(): the next start has no closing note to check the table against

  table(const table&) = delete;
  table& operator=(const table&) = delete;

  // How far the log is folded in; nullopt: begin at its start.
  [[nodiscard]] std::optional<int64_t> applied() const { return head_.applied; }
  // Equal on all nodes that have folded the same log to the same position.
  [[nodiscard]] const table_head& head() const { return head_; }
  [[nodiscard]] const std::optional<error>& failed() const { return failed_; }
  [[nodiscard]] size_t key_filter_bytes() const { return keys_.bytes(); }

  // Makes all changes and moves the position, as one. Requires: `applied` above the former one. Errors:
  // invalid_argument (the batch is above its limit; nothing happened); any other ends the table, and
  // what happened is unknown.
  result<void> write(const table_batch& batch, int64_t applied, table_sync sync = table_sync::now);

  result<std::optional<std::string>> get(std::string_view key);
  // Calls `visit` for each key with the prefix, in order, from `from` on if that is later; it returns false
  // to stop. `visit` must not call the table.
  using visitor = std::function<bool(std::string_view key, std::string_view value)>;
  result<void> scan(std::string_view prefix, const visitor& visit, std::string_view from = {});
  // The same in descending order, over the keys with the prefix below `below`.
  result<void> scan_back(std::string_view prefix, const visitor& visit, std::string_view below);

  // Ends cleanly: writes a note of the head, with which the next open detects damage that LevelDB takes for
  // an unfinished write (failures S2). Nothing may be called after it.
  result<void> close();

private:
  table(storage_env& env, std::string path);
  enum class verdict : uint8_t { sound, doubtful };
  struct finding {
    verdict what = verdict::sound;
    std::string why;
  };
  result<finding> start(const table_options& options);
  result<finding> check_content(const table_options& options);
  result<finding> read_closing_note();
  result<void> forget_closing_note();
  result<table_head> head_after(const table_batch& batch,
                                std::span<const table_batch::key_change* const> changes);
  leveldb::Status look_up(std::string_view key, std::string& value);
  leveldb::Status rebuild_key_filter();
  void close_database();
  error end_with(error why);
  [[nodiscard]] std::string closing_note_path() const { return path_ + "/CLOSED"; }

  storage_env& env_;
  std::string path_;
  std::unique_ptr<leveldb::Cache> cache_;
  std::unique_ptr<const leveldb::FilterPolicy> filter_;
  std::unique_ptr<compaction_gate> gate_;
  std::unique_ptr<leveldb::DB> db_;
  table_head head_;
  key_filter keys_;
  std::optional<table_head> closing_note_;
  std::optional<error> failed_;
  bool unsynced_ = false; // something was written with table_sync::later since the last synced write
  bool closed_ = false;
  std::atomic<bool> busy_{false}; // finds a second caller
};

} // namespace pessoa::persistence
