// The offsets that a consumer can read now, and those that open transactions keep from it.
#pragma once

#include "tools/common/reports/open_transactions.hpp"

namespace pessoa::cli {

struct readable_logs {
  std::vector<client::offset_range> ranges; // in the order of the partitions
  std::vector<blocked_partition> blocked;   // none with read_uncommitted
};

// At the isolation level of the cluster's settings. Transactions that are open at the call get up to `wait` to end; later
// ones do not count as blocking. Errors: those of consumer::offsets_of().
client::result<readable_logs> find_readable_logs(const client::cluster& cluster,
                                                 const std::vector<client::topic_partition>& partitions,
                                                 std::chrono::milliseconds wait = {});

} // namespace pessoa::cli
