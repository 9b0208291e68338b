// Reads ranges of offsets to their ends. Markers, aborted records and compaction leave offsets without records, so only
// reading tells how many records a range has.
#pragma once

#include "pessoa/consumer.hpp"

namespace pessoa::cli {

using partition_ranges = std::map<client::topic_partition, client::offset_range>;
using cancel_check = std::function<bool()>;

// A consumer that joins no group, whatever the cluster's settings say.
client::result<client::consumer>
create_lone_consumer(const client::cluster& cluster, const std::map<std::string, std::string>& settings = {});

class range_reader {
public:
  // Returns false to skip the rest of this partition's range.
  using visitor = std::function<bool(const client::topic_partition&, const client::received&)>;

  // It has the isolation level of `settings`, or else of the cluster's, and joins no group.
  static client::result<range_reader> create(const client::cluster& cluster, cancel_check is_cancelled,
                                             std::map<std::string, std::string> settings = {});

  // Reads the partitions in parallel, and removes each from `ranges` when it is done. Records that retention removes
  // meanwhile are skipped. Errors: those of poll(); shutting_down (cancelled); timed_out (no progress for
  // "default.api.timeout.ms").
  client::result<void> read(partition_ranges& ranges, const visitor& visit);

private:
  range_reader(client::consumer reader, cancel_check is_cancelled, std::chrono::milliseconds timeout)
      : reader_(std::move(reader)), is_cancelled_(std::move(is_cancelled)), timeout_(timeout) {}
  client::result<void> visit_batch(const client::records& batch, partition_ranges& ranges,
                                   const visitor& visit);
  client::result<bool> follow_positions(partition_ranges& ranges);

  client::consumer reader_;
  cancel_check is_cancelled_;
  std::chrono::milliseconds timeout_;
};

} // namespace pessoa::cli
