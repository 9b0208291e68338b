// Finds the offsets of places in many partitions. Their leaders are asked in parallel, so that thousands of
// partitions do not cost thousands of round trips. On the loop.
#pragma once

#include "client/rpc/consumer_engine.hpp"

#include <vector>

namespace pessoa::client {

struct place_question {
  topic_partition at;
  place_to_find place;
  bool committed = false;
};

// The answers in the order of the questions, or the first error.
kj::Promise<result<std::vector<place_found>>> find_places(engine& core, std::vector<place_question> asked);

// Where the log was truncated, if it has lost records below a position of this epoch. It reads no records.
kj::Promise<result<std::optional<int64_t>>> find_truncation(engine& core, const topic_partition& at,
                                                            int64_t position, int32_t epoch);

// Fails if the user may not read the topic, for which finding its offsets does not ask. It reads no records.
kj::Promise<result<bool>> check_right_to_read(engine& core, const topic_partition& at);

} // namespace pessoa::client
