// A sink that can read its batches back, and so can show that it has written the records that a partition has now.
#pragma once

#include "pessoa/connect/connector.hpp"

#include <cstdint>
#include <vector>

namespace pessoa::connect {

// A second base class of such a sink. Both functions require that the partition is open.
class comparing_sink {
public:
  virtual ~comparing_sink() = default;
  // The first offset of each stored batch, ascending.
  virtual result<std::vector<int64_t>> batch_starts(const sink_partition& partition) = 0;
  // Returns how many of the records the batch that begins at `batch.from` has, in their order; none if it lacks one that it
  // could store. It may have more, which compaction or retention has removed since.
  virtual result<std::optional<size_t>> count_stored(const sink_batch& batch) = 0;
};

} // namespace pessoa::connect
