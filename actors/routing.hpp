// Where a request goes: an immutable snapshot that network threads read without asking an actor
// (docs/internals/architecture.md).
//
// The broker publishes a new snapshot after each change it has applied; readers keep the one they took for as long as
// they look at it. A snapshot may be a moment old: the partition's epoch check decides, not the snapshot.
#pragma once

#include "protocol/liveness/reachability.hpp"
#include "protocol/metadata/metadata_image.hpp"
#include "schema/base/snapshot_map.hpp"
#include "schema/base/snapshot_vector.hpp"
#include "schema/records/metadata_records.hpp"
#include "schema/topic_config.hpp"

#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

namespace pessoa::actors {

// Defined in actors/route_handles.hpp, so that this header needs no CAF.
struct leader_handle;
struct replica_handle;
struct coordinator_handle;
struct transaction_coordinator_handle;
struct dispatcher_handle;

struct partition_move {
  std::vector<node_id> target;
  move_reason reason = move_reason::none;
  std::vector<node_id> adding, removing; // by the running step
};

struct partition_route {
  node_id leader{-1};
  leader_epoch epoch = no_epoch;
  std::vector<node_id> replicas, isr;
  // When this node leads it and its log is open; else null.
  std::shared_ptr<const leader_handle> local;
  // The copy that this node hosts, leading or not; null: none, or not open.
  std::shared_ptr<const replica_handle> hosted;
  // The reason why it is not open, if it should be.
  std::optional<error> offline;
  std::vector<node_id> eligible,
      suspect; // out of the in-sync set, and may lead again (protocol/metadata/partition_draft.hpp)
  int16_t min_in_sync = 1;
  // Of the groups that it holds, when `local` leads a partition of the offsets topic.
  std::shared_ptr<const coordinator_handle> coordinator;
  bool pinned = false;
  std::shared_ptr<const partition_move> move = nullptr; // null: it does not move
  // When `local` leads a partition of the transactions topic.
  std::shared_ptr<const transaction_coordinator_handle> transaction_coordinator = nullptr;

  [[nodiscard]] bool is_coordinated_here() const {
    return coordinator != nullptr || transaction_coordinator != nullptr;
  }
};

struct topic_route {
  topic_id id;
  std::string name;
  int16_t wanted_replicas = 1;
  topic_config config;
  std::map<std::string, std::string> chosen;   // of it, what was set and is no default
  snapshot_vector<partition_route> partitions; // by index
  restore_mark restore = {};
  shared_columns columns = {};

  // Null for an index that it does not have, a negative one included.
  [[nodiscard]] const partition_route* find(partition_id index) const;
};

struct node_route {
  node_registered registration;
  incarnation life{0};
  bool fenced = false; // the controller has lost it
  bool left = false;   // it was stopped in order
  bool linked = false; // this node hears it, or is it
  protocol::node_load load;
  node_marks marks;
};

struct routing_snapshot {
  metadata_index index{-1};
  cluster_id cluster;
  archive_id archive;   // its folder in the bucket; nil: it has none
  bucket_chosen bucket; // the whole record about it
  // For the bucket actor. Null until a node has registered with a bucket; another object after each change.
  std::shared_ptr<const protocol::term_history> history;
  std::shared_ptr<const std::vector<topic_id>> deleted_topics; // the newest is the last
  int32_t feature_level = 0; // that all nodes have (schema/feature_level.hpp)
  node_id controller{-1};
  std::vector<node_id> voters; // on the metadata log
  cluster_recovered recovery;
  std::vector<records_lost> losses; // not acknowledged yet
  moves_configured move_settings;
  std::shared_ptr<const protocol::access_state> access = std::make_shared<protocol::access_state>();
  std::vector<node_id> removed_nodes;
  std::map<node_id, node_route> nodes;
  protocol::reachability links; // of this node
  snapshot_map<topic_id, std::shared_ptr<const topic_route>> topics;
  snapshot_map<std::string, topic_id> by_name;
  snapshot_map<std::string, std::shared_ptr<const dispatcher_handle>> dispatchers; // on this node, by queue

  [[nodiscard]] const topic_route* find(const topic_id& id) const;
  [[nodiscard]] const topic_route* find(std::string_view name) const;
  // Error: unknown_topic.
  [[nodiscard]] result<const topic_route*> topic_named(const std::string& name) const;
  [[nodiscard]] const partition_route* find_partition(const partition_key& key) const;
  // Whether this node leads the partition as far as it knows, but has no controller, and too few replicas to
  // commit or a reason to think that it is fenced: another node may lead it by now.
  [[nodiscard]] bool cut_off(const partition_route& partition) const;
  // Of the nodes that have a replica, as far as they were told theirs.
  [[nodiscard]] std::set<std::string> racks_of(const topic_route& topic, partition_id partition) const;
};

// The place where the newest snapshot lies. Thread-safe.
class routing_table {
public:
  routing_table();
  [[nodiscard]] std::shared_ptr<const routing_snapshot> load() const;
  // Requires: the index does not go back (failures N8).
  void publish(std::shared_ptr<const routing_snapshot> next);
  // The node ends: no handle of an actor may outlive the actor system.
  void clear();

  // When the link to a node broke; nullopt while it stands. The links write it directly, because clients ask for
  // a dead leader's successor sooner than a snapshot could be published.
  void set_link_broken(node_id node, std::optional<instant> at);
  [[nodiscard]] std::map<node_id, instant> broken_links() const;

private:
  mutable std::mutex mutex_;
  std::shared_ptr<const routing_snapshot> current_;
  std::map<node_id, instant> broken_links_;
};

} // namespace pessoa::actors
