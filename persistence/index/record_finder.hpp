// Reads single records of a log by their offsets. It keeps the last batch, so that ascending offsets cost one pass over it.
#pragma once

#include "persistence/log/partition_log.hpp"

#include <memory>

namespace pessoa::persistence {

// A log is held only while it is read, so that a change of its leader never waits for the index.
using indexed_log = std::weak_ptr<const partition_log>;

// Error: not_leader, if the role that had the log has ended.
result<std::shared_ptr<const partition_log>> hold_log(const indexed_log& log);

[[nodiscard]] bool is_aborted(const std::vector<aborted_range>& ranges, producer_id producer, offset at);

class record_finder {
public:
  struct found_record {
    record_view record;
    leader_epoch epoch = no_epoch;
    producer_id transaction = no_producer; // its producer, if it is transactional
    bool is_aborted = false;
    timestamp append_time = no_timestamp;
  };

  explicit record_finder(indexed_log log) : log_(std::move(log)) {}

  // nullopt: the log no longer has it. The record's views hold until the next call. Blocking.
  result<std::optional<found_record>> find(offset at);

private:
  indexed_log log_;
  read_batches batch_;
  std::optional<batch_reader> reader_;
  std::optional<batch_reader::entry> entry_; // the first that is not below `passed_`
  offset passed_{0};
};

} // namespace pessoa::persistence
