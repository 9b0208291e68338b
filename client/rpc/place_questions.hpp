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

} // namespace pessoa::client
