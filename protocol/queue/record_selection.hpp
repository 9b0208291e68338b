// Chooses the next records of one partition for a worker, admits new ones for that, and makes their batches. Pure.
#pragma once

#include "protocol/queue/batch_cache.hpp"
#include "protocol/queue/open_records.hpp"

namespace pessoa::protocol {

// With so few, a partition admits records although the node's memory for them is used up.
inline constexpr size_t open_records_guaranteed = 100;

struct selection_request {
  fetch_limits limits;
  bool is_first = true; // the answer has no record yet
  std::function<bool()> may_take_suspect;
  // For a partition with due times:
  offset indexed_end{0}; // no record from here on is admitted
  instant now = {};
  timestamp wall = no_timestamp;
};

// How many more records the partition may open.
[[nodiscard]] size_t room_for_records(const open_records& records, const queue_config& config,
                                      const queue_memory& memory);

struct record_selection {
  std::vector<offset> offsets; // ready records, ascending
  std::vector<uint8_t> batches;
  bool is_suspect = false;      // then it is one record, and nothing may be added to the answer
  bool has_more = false;        // another request may find records without a change before
  std::optional<offset> unread; // it could not go on without this offset
  bool lacks_memory = false;    // to go on
  bool lacks_index = false;     // likewise
};

// Expires the ready records that the cache shows to be gone. Errors: those of indexed_batch::open.
result<record_selection> select_records(open_records& records, batch_cache& cache, const queue_config& config,
                                        const queue_memory& memory, const selection_request& asked);

} // namespace pessoa::protocol
