// Records with a due time, as a queue sees them. docs/internals/protocols/index.md
#pragma once

#include "schema/ids.hpp"

#include <optional>
#include <vector>

namespace pessoa {

// The order in which jobs become due.
struct due_position {
  timestamp due = no_timestamp;
  offset at = no_offset;
  friend auto operator<=>(const due_position&, const due_position&) = default;
};

// A part of a queue's progress. A job *waits* if its offset is from `floor` up to the progress's end, and it lies above `cursor`.
struct due_progress {
  static constexpr int64_t uncounted = -1;

  due_position cursor = {};
  offset floor{0};
  int64_t waiting = 0;
  friend bool operator==(const due_progress&, const due_progress&) = default;
};

struct list_due_jobs {
  due_position after;
  timestamp until = no_timestamp;
  bool committed = false; // marks the aborted ones
};
struct due_job {
  due_position position;
  bool is_skipped = false; // it is aborted, or below the log start
};
struct due_jobs {
  std::vector<due_job> jobs;         // ascending; perhaps only the first ones
  std::optional<timestamp> next_due; // of the one behind them
  offset indexed_end{0};             // the index has all jobs below it
};

struct count_jobs {
  due_position cursor;
  offset floor{0}, end{0};
  bool committed = false;          // leaves out the aborted ones
  offset pending_from = no_offset; // asks for `first_pending`
  friend bool operator==(const count_jobs&, const count_jobs&) = default;
};
struct job_counts_by_time {
  int64_t overdue = 0;               // they wait, and are due
  int64_t scheduled = 0;             // they wait, and are not due
  int64_t unread = 0;                // they are not due, and lie at or above the end
  timestamp next_due = no_timestamp; // of the last two kinds
  timestamp first_overdue = no_timestamp;
  due_position first_pending =
      {}; // the first offset from `pending_from` on without a scheduled job, and its due time if it has one
  friend bool operator==(const job_counts_by_time&, const job_counts_by_time&) = default;
};

} // namespace pessoa
