// Completes a read of a compacted partition, from which compaction may remove a record in favour of one beyond the read's end.
//
// Compaction stays below the last stable offset, so the successor of a removed record is below it too. The keys are therefore
// complete after a pass from which nothing was removed, or whose end compaction has not passed. docs/internals/protocols/compaction.md
#pragma once

#include "pessoa/cluster.hpp"
#include "pessoa/consumer.hpp"
#include "schema/seams/clock.hpp"

#include <kj/async.h>

#include <algorithm>
#include <optional>

namespace pessoa::client {

class engine;

struct table_pass {
  topic_partition at;
  offset_range range;  // a negative start is the log's
  int64_t records = 0; // that the reader has got from it
  bool has_fixed_end = false;
  std::optional<bool> may_read_followers = {}; // none: if the cluster's own settings name a rack
  std::optional<instant> first_ended = {};     // none in the first pass

  // Otherwise next_pass() has nothing to find out.
  [[nodiscard]] bool has_holes() const { return records < range.end - std::max<int64_t>(range.start, 0); }
};

// None if the keys are complete. On the loop. Errors also: offset_out_of_range (the end is fixed, and keys may be missing);
// timed_out (the passes do not get shorter).
kj::Promise<result<std::optional<table_pass>>> next_pass(engine& core, const table_pass& done);

} // namespace pessoa::client
