// Facts about a replica that its frames do not show, in small files beside its segments (docs/internals/formats/segment.md).
//
// Each is safe to lose: a missing or damaged file reads as "nothing is known". Thread-safe; functions that say so block.
#pragma once

#include "persistence/env/storage_env.hpp"
#include "schema/ids.hpp"
#include "schema/records/purge_marks.hpp"

#include <algorithm>
#include <atomic>
#include <mutex>

namespace pessoa::persistence {

class replica_marks {
public:
  // Reads the files among `names`, the content of `directory`. Without this call the marks stay in memory. Blocking.
  result<void> load(storage_env& env, const std::string& directory, const std::vector<std::string>& names);

  // -- a lower bound of the high watermark: a truncation below it loses committed records ---
  [[nodiscard]] offset high_watermark() const { return high_watermark_.load(); }
  // Only by the log's owner. A lower value than the known one changes nothing.
  void note_high_watermark(offset end);
  [[nodiscard]] bool high_watermark_is_saved() const { return saved_.load() >= high_watermark_.load(); }
  // Without a sync, and a failure is ignored. Blocking.
  void save_high_watermark();
  // Before the log is truncated to `end`. Durable when it returns. Blocking.
  result<void> lower_high_watermark(offset end);

  // -- tombstones below it may be missing, here or in the log that this one was copied from ---
  [[nodiscard]] offset purged_end() const { return purged_end_.load(); }
  [[nodiscard]] purge_marks purged() const {
    return {purged_end_.load(), tombstones_end_.load(), unclassified_end_.load()};
  }
  // Durable when it returns. Blocking.
  result<void> raise_purged(const purge_marks& to);

  // -- in memory only: at that time a round of compaction left no record below this offset ---
  [[nodiscard]] offset swept_end() const { return swept_end_.load(); }
  [[nodiscard]] timestamp swept_time() const { return swept_time_.load(); }
  void note_swept(offset end, timestamp now) {
    swept_end_ = std::max(swept_end(), end);
    swept_time_ = now;
  }

  // -- the folder or a part of it was missing at a start, and the replica has not been in sync since ---
  [[nodiscard]] bool is_recreated() const { return recreated_.load(); }
  // Before the log is opened: marks `directory` if it has no segment. Blocking.
  static result<void> mark_if_missing(storage_env& env, const std::string& directory);
  // Both block.
  result<void> mark_recreated();
  result<void> clear_recreated();

  // -- a damaged batch was found, and no verification has passed since ---
  [[nodiscard]] bool is_damaged() const { return damaged_.load(); }
  // Blocking.
  result<void> set_damaged(bool is_damaged);

private:
  result<void> set_flag(std::atomic<bool>& flag, std::string_view name, bool value);
  [[nodiscard]] std::string path(std::string_view name) const { return directory_ + "/" + std::string{name}; }
  void set_purged(const purge_marks& marks);

  storage_env* env_ = nullptr;
  std::string directory_;
  std::mutex files_; // held over I/O
  std::atomic<offset> high_watermark_{offset{0}}, saved_{offset{0}}, purged_end_{offset{0}};
  std::atomic<offset> tombstones_end_{offset{0}}, unclassified_end_{offset{0}};
  std::atomic<offset> swept_end_{offset{0}};
  std::atomic<timestamp> swept_time_{no_timestamp};
  std::atomic<bool> recreated_{false}, damaged_{false};
};

} // namespace pessoa::persistence
