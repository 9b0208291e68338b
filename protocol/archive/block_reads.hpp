// Answers fetches and searches by time from one block, as a log answers them from its segments.
//
// All require a block that decode_block() has accepted.
#pragma once

#include "protocol/archive/object_format.hpp"

namespace pessoa::protocol {

struct block_slice {
  bytes batches; // empty if the first one is too large
  offset next{0};
  std::vector<aborted_range> aborted = {};
  size_t first_bytes = 0; // of the first batch
  size_t bytes_left = 0;  // from there to the end of the block
  timestamp first_time = no_timestamp;
};

// Begins at the batch that has `from`, or at the next one with records. `whole_batch`: the first may exceed `bytes_max`.
// Requires: `from` is below the block's end.
[[nodiscard]] block_slice slice_block(const object_block& block, offset from, size_t bytes_max,
                                      bool whole_batch);

struct timed_record {
  offset at;
  timestamp time;
  leader_epoch epoch;
  friend bool operator==(const timed_record&, const timed_record&) = default;
};

// Of the records from `start` on: the first that is not older than `time`, and the largest time. Error: invalid_record.
result<std::optional<timed_record>> first_record_since(const object_block& block, timestamp time,
                                                       offset start);
result<timestamp> largest_record_time(const object_block& block, offset start);

// The index of the block that has this offset. Requires: object.begin() <= at < object.end.
[[nodiscard]] size_t block_with(const object_header& object, offset at);

} // namespace pessoa::protocol
