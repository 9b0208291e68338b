// For `queue work -e` and `-n`: the jobs that were deleted before they had run, and of which no earlier worker has heard.
#pragma once

#include "pessoa/queue_admin.hpp"

#include <algorithm>

namespace pessoa::cli {

// The deleted offsets that the queue passes at its next fetch. Without a position it does not know when they were deleted.
inline int64_t unread_deleted_offsets(const client::queue_description& queue,
                                      const client::queue_partition_description& partition) {
  const auto reset = queue.config.find("share.auto.offset.reset");
  const bool has_begun = partition.end >= 0 || (reset != queue.config.end() && reset->second == "earliest");
  return has_begun ? std::max<int64_t>(partition.log_start - std::max<int64_t>(partition.end, 0), 0) : 0;
}

// At most, because markers and aborted records have offsets too. Only the partitions of `after` count.
inline int64_t count_lost_jobs(const client::queue_description& before,
                               const client::queue_description& after) {
  int64_t count = 0;
  for (const auto& now : after.partitions) {
    const auto then = std::ranges::find(before.partitions, now.at, &client::queue_partition_description::at);
    if (then == before.partitions.end())
      count += now.counts.expired;
    else
      count += unread_deleted_offsets(before, *then)
               + std::max<int64_t>(now.counts.expired - then->counts.expired, 0);
  }
  return count;
}

} // namespace pessoa::cli
