#include "persistence/log/journal_replay.hpp"

#include <algorithm>

namespace pessoa::persistence {

bool is_current(const journal_frames::entry& entry, const log_state& state) {
  return entry.generation == state.generation
         || (state.truncating && entry.generation + 1 == state.generation);
}

journal_tail journal_tail_from(offset log_end, const journal_frames& journal, const log_state& state) {
  journal_tail tail{.end = log_end};
  bool gap = false;
  for (auto& entry : journal.entries) {
    if (!is_current(entry, state)) continue;
    auto head = parse_batch_header(entry.frame.batch);
    if (!head.ok() || head->base_offset < tail.end) continue;
    if (state.truncating && head->next_offset() > state.truncated_to) break;
    // A frame was journalled only when all before it was durable, so one behind a gap still counts here.
    tail.durable_end = std::max(tail.durable_end, head->next_offset());
    gap = gap || head->base_offset != tail.end;
    if (gap) continue;
    tail.end = head->next_offset();
    tail.frames.push_back(entry.frame);
  }
  for (auto& lost : journal.lost) // frames of an older generation are in the segments, or were truncated
    if (lost.generation == state.generation)
      tail.durable_end = std::max(tail.durable_end, lost.end);
    else if (state.truncating && lost.generation + 1 == state.generation)
      tail.durable_end = std::max(tail.durable_end, std::min(lost.end, state.truncated_to));
  return tail;
}

bool knows_later_truncation(const journal_frames& journal, const log_state& state) {
  return std::any_of(journal.entries.begin(), journal.entries.end(), [&](const journal_frames::entry& entry) {
    return entry.generation > state.generation || (state.truncating && entry.generation == state.generation);
  });
}

bool epochs_ascend(const std::vector<frame_input>& frames, leader_epoch from) {
  for (auto& frame : frames) {
    auto head = parse_batch_header(frame.batch);
    if (!head.ok() || head->epoch < from) return false;
    from = head->epoch;
  }
  return true;
}

} // namespace pessoa::persistence
