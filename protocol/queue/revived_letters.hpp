// A seek back delivers dead records again, so their letters must count as retried. Otherwise the jobs would still be listed as dead, and
// a later retry would run them once more. Pure.
#pragma once

#include "schema/records/queue_messages.hpp"

namespace pessoa::protocol {

// The letters of one partition of a queue that were not retried, as they were read before a seek.
struct unretried_letters {
  struct letter {
    offset at{0}, record{0};
  };
  dead_letter_state read_after = {}; // once the progress has another one, letters may be missing
  std::map<topic_id, std::vector<letter>> by_topic = {}; // ascending
};

// Error: invalid_argument (a mark would need too many ranges).
result<void> revive_letters(queue_progress& progress, offset position, const unretried_letters& letters);

// The first of the queue's letters in these batches of a dead-letter topic, which cover `read`. Errors: those of batch_reader.
result<peer::letters_listed> list_letters_in(byte_view batches, letter_range read, std::string_view queue);

} // namespace pessoa::protocol
