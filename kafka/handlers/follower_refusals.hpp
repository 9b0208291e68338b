// Sends a consumer that has named its rack back to the leader, when this node cannot serve a partition as a follower.
//
// NOT_LEADER_OR_FOLLOWER makes every client ask for metadata. But librdkafka before 2.1 and franz-go leave a follower only if
// that shows another leader, and would ask here in vain for minutes. So every second refusal in a row has no error, and names
// the leader as the preferred read replica.
//
// The state of one connection; only on its loop.
#pragma once

#include "kafka/handlers/fetch_reads.hpp"
#include "kafka/handlers/handler.hpp"

#include <map>

namespace pessoa::kafka {

class follower_refusals {
public:
  // A consumer may be ahead of a follower for a moment. For longer, its offset is probably out of range.
  static constexpr duration ahead_max = std::chrono::seconds{1};

  // Changes the outcomes of one request. Returns whether one of them now names the leader.
  bool apply(const exchange& x, std::vector<partition_read>& reads);

private:
  struct history {
    bool was_refused = false;
    std::optional<instant> ahead_since;
  };

  std::map<partition_key, history> partitions_; // those that were refused or ahead when they were last read
  std::weak_ptr<const actors::routing_snapshot> routes_seen_; // in newer ones, topics may be deleted
};

} // namespace pessoa::kafka
