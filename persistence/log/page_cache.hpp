// Keeps the segments' share of the kernel's page cache within one budget for the node.
//
// A log that only grows takes fresh memory for every page, which costs more than copying the bytes. So the oldest
// written ranges are synced and evicted, and the kernel uses their pages again. A range that an active reader or follower
// has yet to read gets a second turn. What a reader that is further behind has read is evicted
// under a separate budget, so that it does not displace the tail.
//
// Thread-safe. Evictions run on the pool, so the budget is exceeded while they lag. Everything here is a hint to the
// kernel: no result of a read or write depends on it.
#pragma once

#include "persistence/log/partition_log.hpp"
#include "schema/seams/thread_pool.hpp"

#include <deque>
#include <mutex>

namespace pessoa::persistence {

class segment;

// The page cache's notes on one segment, under its mutex.
struct segment_pages {
  uint64_t cached_from = UINT64_MAX; // from here on it was written by this process, and not evicted
  uint64_t last_written = 0;         // the number of its newest range in each queue
  uint64_t last_read = 0;
  uint64_t reader_position = UINT64_MAX; // of the slowest active reader
  uint64_t reader_seen = 0;              // on the clock of written bytes
};

class page_cache {
public:
  struct byte_range {
    uint64_t begin = 0, end = 0;
  };
  struct usage {
    uint64_t cached_bytes = 0;
    uint64_t cold_read_bytes = 0; // cumulative
    uint64_t written_bytes = 0;   // likewise
  };

  using evictor = std::function<void(const std::string& path, byte_range bytes)>; // as storage_env::evict

  // Requires: `pool` ends before this object, and after every log that uses it.
  page_cache(evictor evict, thread_pool& pool, uint64_t budget_bytes);

  // `next`: the offset behind these bytes.
  void written(const std::shared_ptr<segment>& file, byte_range bytes, offset next,
               const std::weak_ptr<segment_sync>& log);
  // After a read. Returns whether it was behind the cached end of the segment.
  bool read(const std::shared_ptr<segment>& file, byte_range bytes);

  // Whether a read from there is expected to find its bytes in memory.
  [[nodiscard]] bool holds(segment& file, uint64_t position) const;

  [[nodiscard]] usage current_usage() const;

private:
  struct cached_range {
    std::weak_ptr<segment> file;
    byte_range bytes;
    std::weak_ptr<segment_sync> log = {}; // empty for ranges that were read: they are synced
    offset next{0};
    uint64_t began = 0; // on its queue's clock
    bool had_second_turn = false;
  };
  // Oldest first. Its clock counts the bytes that were ever added.
  struct range_queue {
    uint64_t budget = 0;
    uint64_t bytes = 0, clock = 0;
    uint64_t first_number = 1;
    std::deque<cached_range> ranges = {};

    // Extends the range with the number `last` if that is adjacent, small and young. Returns the number of the range used.
    uint64_t add(cached_range range, uint64_t last);
    cached_range pop();
    [[nodiscard]] bool is_full() const { return bytes > budget; }
  };

  // These require: mutex_ held.
  void note_reader(segment_pages& pages, byte_range bytes) const;
  [[nodiscard]] bool has_active_reader(const segment_pages& pages) const;
  std::optional<cached_range> next_victim();
  void start_evicting();

  void evict_some();

  const evictor evict_;
  thread_pool& pool_;
  mutable std::mutex mutex_; // never held over I/O
  range_queue written_, read_;
  bool evicting_ = false;
};

} // namespace pessoa::persistence
