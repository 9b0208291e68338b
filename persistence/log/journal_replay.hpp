// Compares the journal's frames with one log: which of them it lacks, and how far they prove that it was
// durable. Pure.
#pragma once

#include "persistence/log/log_files.hpp"
#include "persistence/log/partition_log.hpp"

namespace pessoa::persistence {

// False for a frame from before a truncation. A truncation syncs the segments, so they hold all that older
// generations wrote and that is still there.
bool is_current(const journal_frames::entry& entry, const log_state& state);

struct journal_tail {
  std::vector<frame_input> frames; // continue the log without a gap
  offset end{0};                   // of the log with these frames
  offset durable_end{0};           // also counts frames behind a gap, and damaged ones
};

// The journal's frames behind a log that ends at `log_end`.
journal_tail journal_tail_from(offset log_end, const journal_frames& journal, const log_state& state);

// Whether the journal has a frame that was written after a truncation which `state` has not completed.
bool knows_later_truncation(const journal_frames& journal, const log_state& state);

bool epochs_ascend(const std::vector<frame_input>& frames, leader_epoch from);

} // namespace pessoa::persistence
