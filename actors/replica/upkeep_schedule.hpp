// The replicas that have asked for their next upkeep, because they are in use or have records that expire. On a node with many
// replicas, the broker's round over all of them would come too late. Thread-safe.
#pragma once

#include "schema/ids.hpp"
#include "schema/seams/clock.hpp"

#include <map>
#include <mutex>
#include <set>
#include <utility>
#include <vector>

namespace pessoa::actors {

class upkeep_schedule {
public:
  // A replica has one entry, and the earlier time stays.
  void request(const partition_key& key, instant due);
  void cancel(const partition_key& key);
  // Removes those that are due, the longest overdue first.
  [[nodiscard]] std::vector<partition_key> take_due(instant now, size_t count_max);
  [[nodiscard]] bool is_due_by(const partition_key& key, instant time) const;

private:
  mutable std::mutex mutex_;
  std::map<partition_key, instant> by_key_;
  std::set<std::pair<instant, partition_key>> by_time_;
};

} // namespace pessoa::actors
