// Takes a reader that ends past the records that compaction has replaced during its read. client/rpc/table_passes.hpp has the rule.
#pragma once

#include "client/core/scan_plan.hpp"
#include "client/rpc/table_passes.hpp"
#include "client/scan.hpp"

#include <map>
#include <vector>

namespace pessoa::client {

class table_completion {
public:
  table_completion() = default;
  // For the unread parts of the plan's ranges.
  table_completion(const scan_plan& plan, on_compaction choice);

  // A reader that does not count its records is taken to have met holes.
  void count(const records& batch);
  // After a seek, the count says nothing.
  void restart(const scan_plan& plan, const topic_partition& at);
  void give_up(const topic_partition& at) { passes_.erase(at); }

  // Whether read_on() has nothing to find out. Requires: the plan is done.
  [[nodiscard]] bool is_complete() const;
  // Extends the ranges that may lack keys, and returns their partitions. Blocks. Errors: those of next_pass().
  // Requires: the reader has reached the ends of these partitions.
  result<std::vector<topic_partition>> read_on(const consumer::state& reader, scan_plan& plan,
                                               const std::vector<topic_partition>& partitions);
  // For all partitions. Requires: the plan is done.
  result<std::vector<topic_partition>> read_on(const consumer::state& reader, scan_plan& plan);
  // Error: offset_out_of_range, if compaction has removed a tombstone of the ranges before the reader got to it.
  result<void> check_tombstones(consumer::state& reader) const;

private:
  partition_ranges asked_;
  std::map<topic_partition, table_pass> passes_;
};

} // namespace pessoa::client
