// The replicas whose new role has to wait, in the order in which they get it.
//
// A failover can change the roles of 100,000 replicas, which takes seconds. Those that were written last come first, so that idle
// partitions do not delay them. Among equals, leaders come before followers, whose first fetch then finds its leader.
#pragma once

#include "schema/ids.hpp"
#include "schema/seams/clock.hpp"

#include <map>
#include <set>
#include <vector>

namespace pessoa::protocol {

class role_queue {
public:
  // Written longer ago, a replica counts as idle.
  static constexpr duration idle_after = std::chrono::minutes{1};

  // A replica that waits already can only move forward.
  void add(const partition_key& key, duration since_last_write, bool leads);
  // A request waits for it. Does nothing unless it is in the queue.
  void prioritize(const partition_key& key);
  void remove(const partition_key& key);
  [[nodiscard]] std::vector<partition_key> take(size_t count);

  [[nodiscard]] bool contains(const partition_key& key) const { return ranks_.contains(key); }
  [[nodiscard]] bool empty() const { return ranks_.empty(); }
  // The first one has a waiting request, or was written within the last second.
  [[nodiscard]] bool has_urgent() const { return !empty() && order_.begin()->first.idle_seconds == 0; }

private:
  struct rank {
    int32_t idle_seconds = 0;
    bool follows = false;
    friend auto operator<=>(const rank&, const rank&) = default;
  };

  std::map<partition_key, rank> ranks_;
  std::set<std::pair<rank, partition_key>> order_;
};

} // namespace pessoa::protocol
