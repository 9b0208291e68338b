// One file of frames, and its index. It knows where its file is and opens it on demand, so that an idle log
// holds no open file; what it contains is known to the log (segment_list.hpp).
//
// Headerless: every frame says its version and whose it is, and the name says the first offset. That the file
// exists means that everything below that offset was durable before: a log rolls only after a sync.
#pragma once

#include "persistence/log/log_files.hpp"
#include "persistence/log/page_cache.hpp"
#include "persistence/log/segment_file.hpp"
#include "persistence/log/segment_index.hpp"

#include <atomic>
#include <memory>
#include <mutex>

namespace pessoa::persistence {

class segment : public std::enable_shared_from_this<segment> {
public:
  segment(storage_env& env, const std::string& directory, const partition_key& key, offset base)
      : env_(env), base_(base), path_(directory + "/" + file_name(base, segment_suffix)),
        index_path_(directory + "/" + file_name(base, index_suffix)), index_(env, index_path_, key, base) {}
  ~segment();
  segment(const segment&) = delete;
  segment& operator=(const segment&) = delete;

  [[nodiscard]] offset base() const { return base_; }
  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] const std::string& index_path() const { return index_path_; }
  [[nodiscard]] segment_index& index() { return index_; }
  [[nodiscard]] segment_pages& pages() { return pages_; }

  // Makes the file. Its name is durable after a sync of the directory. Error if it exists.
  result<void> create();
  // The open file; opens it when it is not. The caller's pointer keeps it open.
  result<std::shared_ptr<random_file>> file();
  [[nodiscard]] bool is_open() const {
    std::lock_guard lock{mutex_};
    return file_ != nullptr;
  }
  // As segment_file::buffer(). False also if the file is closed, or busy.
  bool buffer(uint64_t position, std::span<const bytes> parts, const std::shared_ptr<write_behind>& budget);
  // For a reader that opens the file by its path.
  result<void> write_buffered();
  // A file with buffered bytes stays open.
  void release();
  // For want of descriptors: syncs and closes both files unless they are in use. A failed sync is returned
  // to the next caller of file(), and ends the log. Any thread.
  bool close_if_unused();
  [[nodiscard]] uint64_t last_use() const { return last_use_.load(std::memory_order_relaxed); }
  // Removes both files. The index goes first: an index without a segment would be believed if that name came
  // again.
  result<void> remove();

private:
  // Both require: mutex_ held.
  void take(std::unique_ptr<random_file> opened);
  void close();

  storage_env& env_;
  offset base_;
  std::string path_;
  std::string index_path_;
  segment_index index_;
  segment_pages pages_;
  mutable std::mutex mutex_;
  std::shared_ptr<segment_file> file_;
  bool synced_ =
      false; // whether all of it was synced when the file was closed last; false for data of an earlier process
  std::optional<error> failed_; // a sync of close_if_unused(), or a write of buffered frames
  std::atomic<uint64_t> last_use_{0};
};

// A segment's content as the log knows it.
struct segment_facts {
  uint64_t size = 0;                     // bytes of whole frames; the file may be longer after a failed write
  offset end{0};                         // one past the last record
  timestamp max_time = no_timestamp;     // over all records, as the batches say
  timestamp first_append = no_timestamp; // of the first frame
  timestamp last_append = no_timestamp;  // largest
};

} // namespace pessoa::persistence
