// The checks of a batch for a topic with an index. Pure.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/base/result.hpp"
#include "schema/topic_config.hpp"

#include <vector>

namespace pessoa::protocol {

struct index_place {
  partition_id partition;
  int32_t partitions = 0; // of the topic
};

// Returns the hashes of its keys, with index.keys. Dead letters may have any due time. Errors: invalid_record (a key of another
// partition, or a due time that cannot be read or is too late), those of batch_reader.
result<std::vector<uint64_t>> check_indexed_batch(byte_view batch, const topic_config& config,
                                                  const index_place& place, timestamp wall,
                                                  bool is_dead_letters);

} // namespace pessoa::protocol
