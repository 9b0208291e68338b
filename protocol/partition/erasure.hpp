// When a replica has to close a segment or begin a round, so that replaced values leave its files in time, or on request.
//
// Times are those of the nodes, never the timestamps of producers. Pure. docs/internals/protocols/compaction.md
#pragma once

#include "schema/topic_config.hpp"

namespace pessoa::protocol {

// Whether `since` lies topic_config::erasure_step_ms() back. A time that far in the future counts too: a clock was wrong.
[[nodiscard]] bool has_waited_a_step(timestamp since, const topic_config& config, timestamp now);
// Whether a record of that time should have been compacted by now.
[[nodiscard]] bool is_overdue(timestamp written, const topic_config& config, timestamp now);
// A round takes only segments that were written by this time.
[[nodiscard]] timestamp compactable_time(const topic_config& config, timestamp now);

struct log_reach {
  offset local_start{0}, log_end{0};
  offset swept_end{0}; // no deleted record below it is on the disk
  offset compacted_end{0};
  // Of the closed segments: all, those below the last stable offset, and those that min.compaction.lag.ms has released.
  offset closed_end{0}, stable_end{0}, aged_end{0};
};

enum class request_step : uint8_t { done, catch_up, close_segment, await_commit, await_age, compact };

// A log has to be compacted up to this offset for the target.
[[nodiscard]] offset needed_end(const compaction_target& target, const log_reach& log);
[[nodiscard]] request_step next_step(const compaction_target& target, const log_reach& log);

} // namespace pessoa::protocol
