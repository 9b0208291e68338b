// Where `consume` without a group begins and ends in each partition.
#pragma once

#include "client/transaction_wait.hpp"
#include "tools/cli/records/consume.hpp"

namespace pessoa::cli {

struct consume_plan {
  client::partition_ranges ranges; // the end is scan::no_end for a partition that is followed
  bool waits = false;              // a range ends beyond the records that can be read now
};

// Waits for the open transactions that would cut a range with an end short. Errors: offset_out_of_range, and those of
// offsets_of_place() and await_transactions().
client::result<consume_plan> plan_consume(const client::cluster& cluster, const consume_options& o,
                                          const std::vector<client::topic_partition>& partitions,
                                          const client::transaction_wait& wait);

} // namespace pessoa::cli
