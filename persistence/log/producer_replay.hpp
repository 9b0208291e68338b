// Rebuilds a log's producer table from the newest snapshot and the batch headers behind it: when the log is
// opened, and when its end was removed. It changes no file.
#pragma once

#include "persistence/log/frame.hpp"
#include "persistence/log/log_directory.hpp"

namespace pessoa::persistence {

// The part of the log behind the newest producer snapshot.
struct snapshot_lag {
  offset snapshot_end{0};
  uint64_t written_bytes = 0;
  uint64_t replay_bytes = 0; // of those, what a start would have to read

  void add(const frame_header& frame);
};

struct replayed_producers {
  offset from{0}; // batches below it came from the snapshot
  producer_table table;
  snapshot_lag lag;

  // Ignores a frame below `from`.
  void apply(const frame_view& view);
};

// Uses the newest snapshot at or below `end`, and reads the segments as far as their facts go. Damage at or
// above the log start, or among transactions, is a loss in `report`, not an error. Blocking. Requires: there is a segment.
result<replayed_producers> replay_producers(const log_directory& directory, const segment_list& segments,
                                            const log_state& state, offset end, recovery_report& report);

} // namespace pessoa::persistence
