// Is this cluster well, and does this node serve? If not, why, in words: for `pessoa cluster health`, /readyz and /metrics.
#pragma once

#include "actors/notices.hpp"
#include "actors/routing.hpp"
#include "actors/transaction/transaction_watch.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::actors {
class node_bucket;
}

namespace pessoa::api {

// The cluster as one node knows it at one moment.
struct node_view {
  std::shared_ptr<const actors::routing_snapshot> routes;
  node_id self;
  node_id metadata_leader{-1};
  std::optional<error> refuses_writes;                          // its disk is full or has failed
  std::vector<actors::open_transaction> open_transactions = {}; // the oldest of each partition that it leads
  std::optional<actors::open_transaction> lost_transaction = {};
  timestamp wall = no_timestamp;
  std::vector<std::string> queue_troubles = {};
  std::shared_ptr<actors::node_bucket> bucket = nullptr; // null without --bucket
  instant now = {};
  std::optional<duration> disk_hangs_for = {};
  std::optional<error> journal_off = {};
  std::map<partition_key, std::string> damage = {}; // in logs that are still served
  uint64_t removed_nodes_bytes = 0;                 // in its data directory
  std::vector<actors::notice> notices = {};
};

// A reason or a note, with its remedy.
struct health_finding {
  std::string message, remedy;
  bool is_note = false;
  bool is_local = false; // only this node knows it
};

struct health_verdict {
  std::vector<std::string> reasons; // empty: healthy
  bool has_controller = false;
  std::vector<node_id> nodes_down; // fenced; without a controller, also those that this node cannot reach
  uint32_t needed_nodes_down = 0;  // of them, those that have replicas or a vote
  uint32_t leaderless = 0;
  uint32_t under_replicated = 0;
  uint32_t below_wanted = 0; // fewer replicas than wanted because there are fewer nodes: told, not a reason
  // Copies on this node whose log has failed, while another node leads. Part of `reasons`; other nodes do not know them.
  std::vector<std::string> failed_copies;
  // Likewise: of this node's bucket, and of the partitions that it leads.
  std::vector<std::string> bucket_problems;
  std::vector<std::string> notes; // about drained and leaving nodes; no reasons
  std::vector<std::string>
      transaction_notes; // also on queues, of partitions that this node leads. Part of `notes`
  uint32_t under_min_isr =
      0; // of the under-replicated partitions, those that have a leader and refuse writes
  std::vector<health_finding> findings = {};

  // Also to the reasons or the notes.
  void add(health_finding finding);
};

// The cluster, as this node knows it.
health_verdict judge_health(const node_view& view);

// This node alone: it is ready even if others are down, as long as it has a controller.
std::vector<std::string> why_not_ready(const node_view& view);

// The replicas of this node that are not in sync yet, so that a rolling update has to wait.
std::vector<std::string> why_not_in_sync(const node_view& view);

// "drained", "leaving", ...
std::vector<std::string> mark_names(const node_marks& marks);

// The controller; -1 if this node knows none, or cannot reach a majority of the voters. Without a controller nobody
// records that a node or a leader is gone, so the routes are stale.
node_id live_controller(const node_view& view);

// "up", "fenced" (reachable, but the controller has declared it lost), "down".
const char* state_of(const actors::node_route& node);

// "the copy on node 2 has failed: ..."; empty if this node's copy is well, or leads.
std::string why_copy_failed(const actors::partition_route& partition, node_id self);

// Why the partition has no leader; empty if it has one.
std::string why_not_served(const actors::partition_route& partition, const actors::routing_snapshot& routes,
                           node_id self);

} // namespace pessoa::api
