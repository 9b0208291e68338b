// Turns the source's answer to a fetch into requests for the destination. Markers, aborted batches and holes become gaps, and
// committed batches plain ones. Pure.
#pragma once

#include "services/mirror/source/source_cluster.hpp"

namespace pessoa::mirror {

struct copied_batches {
  std::vector<bytes> requests; // from the offset that was fetched; none if the answer has nothing new
  int64_t end = 0;
  int32_t last_epoch = -1; // the source's, of the batch that ends there
  bool has_holes = false;  // some offsets have neither a record nor a marker, as after compaction
};

// Ends before a batch that cannot be stored, unless that is the first. Errors: corrupt_message, which another fetch may not
// have; all others last.
client::result<copied_batches> copy_batches(const source_fetched& fetched, int64_t from);

// The gaps for [from, end).
copied_batches copy_gap(int64_t from, int64_t end);

// Whether a node would refuse one of them for its content, and why. It expands every record.
client::result<void> check_storable(const copied_batches& batches);

} // namespace pessoa::mirror
