// Copies of a leader's newest batches.
//
// Followers and consumers near the end of the log get their batches from here, which saves a storage thread and a read for
// each. Committed batches make room for newer ones. The cache is optional: on a miss the leader reads the log.
#pragma once

#include "persistence/log/partition_log.hpp"

#include <optional>
#include <vector>

namespace pessoa::actors {

class tail_cache {
public:
  // Beside larger commits a read costs little.
  static constexpr size_t bytes_max = 256u << 10;
  // Of all leaders of the process together: a follower that stalls holds up thousands of high watermarks.
  static constexpr size_t total_bytes_max = 16u << 20;
  static constexpr size_t commits_max = 128; // an extension of a commit counts as one

  tail_cache() = default;
  tail_cache(const tail_cache&) = delete;
  tail_cache& operator=(const tail_cache&) = delete;
  ~tail_cache() { clear(); }

  // Keeps a commit if there is room, or if dropping those below `high_watermark` makes room. Requires: stamped batches without
  // gaps, above all that are kept.
  void add(const std::vector<persistence::frame_input>& frames, offset high_watermark);
  // Exactly the batches from `from` to `limit`, if they are whole batches of at most `read_bytes_max` together.
  [[nodiscard]] std::optional<persistence::read_batches> read(offset from, offset limit,
                                                              size_t read_bytes_max) const;
  // No batch that was added from this offset on belongs to a transaction or lacks records.
  [[nodiscard]] offset plain_from() const { return plain_from_; }
  // Whether committed batches may stay. They leave half of the memory to those that are being replicated.
  [[nodiscard]] static bool has_spare_memory();
  void drop_below(offset end);
  // After a refused write, whose offsets go to other batches.
  void clear();

private:
  std::vector<persistence::read_batches> commits_; // by offset
  size_t bytes_ = 0;
  offset plain_from_{0};
};

} // namespace pessoa::actors
