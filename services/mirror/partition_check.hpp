// Before a partition is copied, and after each error: finds its leader at the source and its position, and whether the source
// still has the log that was copied.
#pragma once

#include "services/mirror/log_comparison.hpp"
#include "services/mirror/mirror_context.hpp"

namespace pessoa::mirror {

// Requires: they are in the phase `checking`, and sorted by topic. They end in one of the others. Without a wait, one whose
// last records are in a bucket is marked as deferred.
void check_partitions(mirror_context& mirror, const std::vector<partition_copy_ptr>& partitions,
                      bucket_wait wait);

// Requires: `topic` has the partition.
[[nodiscard]] source_place place_in(const source_topic& topic, int32_t index);

} // namespace pessoa::mirror
