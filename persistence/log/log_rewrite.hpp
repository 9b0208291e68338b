// Writing the closed segments of a log anew, with less in them, while the log goes on (log compaction).
//
// Segments are read from the first on. The records that stay are written to a file beside the log; once that
// is durable, it replaces as many segments as it holds. A crash leaves the old segments, or the new one, or
// the new one and some of the old behind it, which the next start knows (docs/internals/formats/segment.md,
// Compaction).
#pragma once

#include "schema/base/result.hpp"
#include "schema/batch/batch_filter.hpp"

#include <functional>

namespace pessoa::persistence {

// The closed segments that could be compacted.
struct compaction_backlog {
  offset begin{0}; // what lies below was compacted
  offset end{0};
  uint64_t clean_bytes = 0;        // before `begin`
  uint64_t dirty_bytes = 0;        // from there to `end`
  timestamp oldest = no_timestamp; // when the first of them was written
  // Of the whole log, whatever the limits:
  offset first_base{0}, active_base{0};
  timestamp first_time = no_timestamp, active_time = no_timestamp; // when these two segments were begun
};

// Decides which records of a batch stay. A changed batch keeps its base and last offset, leader epoch,
// producer and sequence.
using batch_filter = std::function<result<batch_rest>(const batch_header& header, byte_view batch)>;

// Made by partition_log::rewrite(); used while that log lives, dropped at any time.
class log_rewrite {
public:
  enum class next : uint8_t {
    step,
    install,
    done,
    overtaken, // the segments have changed meanwhile: what was installed stays, the rest is for another time
  };

  virtual ~log_rewrite() = default;
  // Reads about `bytes_max`, and writes the records that stay. Blocking; beside everything else. After an
  // error the log is as it was. Errors: those of the filter, corrupt_data, storage_failed, disk_full.
  virtual result<next> step(uint64_t bytes_max, const batch_filter& filter) = 0;
  // Replaces the old segments. Requires: step() has said so. Blocking; as writing, one caller at a time. A
  // failure ends the log.
  virtual result<next> install() = 0;
  // Of the old segments, so far.
  [[nodiscard]] virtual uint64_t bytes_read() const = 0;
};

} // namespace pessoa::persistence
