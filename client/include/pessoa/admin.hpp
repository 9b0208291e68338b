// Creates, changes, describes and deletes topics. Every function waits for its answer, up to
// "default.api.timeout.ms".
//
// Reads are repeated until then. Changes are repeated only while they were certainly not carried out; if the
// connection breaks after a change was sent, the error is unknown_result. A change that was answered is seen
// by every later call of this cluster object.
//
// Errors of all: timed_out (with last_causes), denied, shutting_down, disconnected and unknown_result (see
// above).
#pragma once

#include "pessoa/cluster.hpp"
#include "pessoa/record.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::client {

struct new_topic {
  std::string name;
  std::optional<int32_t> partitions; // none: the cluster's default
  std::optional<int32_t> replicas;   // none: min(3, nodes)
  std::map<std::string, std::string> config;
  bool committed_only = false; // as in topic_info; without effect until all nodes run release 0.7
};

struct topic_change {
  std::string name;
  std::optional<int32_t> partitions;         // the new total
  std::map<std::string, std::string> config; // an empty value goes back to the default
  std::optional<int32_t> replicas = {};      // the new replication factor; all partitions are unpinned
};

struct partition_description {
  partition_info partition;
  int64_t log_start = -1;
  int64_t high_watermark = -1;
  int64_t log_end = -1;
  uint64_t bytes = 0;
  std::optional<client::error> error; // the leader could not be asked: the numbers are -1
  // The first offset on the disks. It is above log_start if the records between them are in the bucket only.
  int64_t local_start = -1;
  int64_t tombstones_end = 0; // one past the last tombstone that compaction has removed
  std::string owner = {};     // behind log_end the leader takes only this writer's records
};

struct topic_description {
  topic_info topic;
  std::vector<partition_description> partitions;
  // The settings that were set explicitly. describe_topic() always gives them.
  std::optional<std::map<std::string, std::string>> chosen_config = {};
};

// A topic's records, as their writer describes them. It is not enforced.
struct published_columns {
  std::string publisher;  // "query totals"
  std::string json;       // docs/reference/columns.md
  std::string owner = {}; // the user that published it; empty: any writer may speak for the publisher
  friend bool operator==(const published_columns&, const published_columns&) = default;
};

struct transaction_info {
  std::string id;
  std::string state; // "Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"
  int64_t producer_id = -1;
  int32_t producer_epoch = -1;
  std::chrono::milliseconds timeout = {};
  std::optional<int64_t> started_ms;       // of the open transaction, since 1970
  std::vector<topic_partition> partitions; // of that, and those that await its end; empty in a list
};

struct group_info {
  std::string id;
  std::string state;         // "Stable", "PreparingRebalance", "CompletingRebalance", "Empty"
  std::string protocol_type; // "consumer"; empty: it only has offsets
};
struct group_member {
  std::string id;
  std::string instance_id; // of a static member
  std::string client_id, host;
  std::vector<topic_partition> assignment;
};
struct group_offset {
  topic_partition at;
  int64_t committed = -1; // the next record to read
  std::string metadata;   // the client's own words
};
struct group_description {
  group_info group;
  int32_t epoch = 0; // rises with each sharing out of the partitions
  std::string protocol;
  std::vector<group_member> members;
  std::vector<group_offset> offsets; // in order of topic and partition
  std::vector<topic_partition> unassigned =
      {}; // of a stable group: members subscribe to their topics, and none has them
};

struct partition_verification {
  uint32_t replicas = 0; // that were read to their end
  uint64_t bytes = 0;
  std::vector<std::string> problems; // empty: all replicas are intact and equal
};

// A place that may still have values which were replaced or deleted.
struct remaining_copy {
  // "node", "replica", "journal", "set-aside", "backup", "transaction", "min.compaction.lag.ms", "queue", "group", "partition" or "bucket"
  std::string kind;
  std::string message, remedy;
};
struct topic_compaction {
  std::vector<remaining_copy> remaining; // empty: no file of any node has such a value
};

// One of the events that a node keeps; docs/reference/command.md lists the kinds.
struct node_event {
  int32_t recorded_by = -1;
  int64_t time_ms = 0; // since 1970, by the clock of that node
  int64_t index = -1;  // of the metadata log: the event's own record, or the newest that the node had applied
  std::string kind;    // "link_down", "fenced", "elected", "first_ack", "in_sync", ...
  bool from_metadata = false; // other nodes may report it too, with the same index, kind and node
  int32_t node = -1;          // that it is about; of a link, its other end
  std::string topic;          // empty: not about a partition
  int32_t partition = -1;
  int32_t epoch = -1;
  int64_t records = 0; // that were truncated
  std::string text;    // one sentence for people
};
struct event_position {
  uint64_t process = 0; // another number after each start of the node
  uint64_t sequence = 0;
};
struct event_page {
  std::vector<node_event> events; // oldest first
  event_position next;
  uint64_t missed = 0; // events before these that the node has discarded
  bool more = false;   // the next call will not wait
  std::optional<client::error>
      error; // the node could not be asked: there are no events, and `next` has not moved
};

// An actor of a node's supervision tree.
struct actor_info {
  std::string
      role; // supervisor, gateway, controller, peer, broker, replica, leader, coordinator, member, dispatcher
  int depth = 0; // the supervisor has 0; an actor's parent is the last one before it with a lower depth
  std::optional<topic_partition> partition;
  std::optional<int32_t> epoch;      // the partition's leader epoch
  std::optional<int32_t> other_node; // that a peer stands for, or that a replica or controller follows
  std::string group;                 // of members; the queue of a dispatcher
  uint32_t count = 1;                // the members of a group have one entry
};

// The answer to a request about moves or nodes, as sentences for people.
struct decision {
  std::vector<std::string> obstacles; // of can_stop(); empty: the nodes can stop
  std::vector<std::string> notes;
};

struct move_info {
  topic_partition at;
  std::vector<int32_t> replicas, target;
  std::string reason;                         // "repair", "removal", "request", "resize", "balance"
  std::string waits_for;                      // empty: it runs
  int64_t bytes_copied = -1, bytes_left = -1; // estimates; -1: the leader has not answered
};
struct removal_info {
  int32_t node = -1;
  uint32_t replicas = 0; // that it still has
  std::string waits_for; // empty: only for its moves
};
struct load_move {
  topic_partition at;
  int32_t from = -1, to = -1;
  bool copies = false; // the replica moves; otherwise only the leadership
  int64_t time_ms = 0;
  std::string why;
};
struct move_report {
  std::vector<move_info> moves; // running ones first; at most 1,000
  uint32_t total = 0;
  std::vector<removal_info> removals;
  bool paused = false;
  uint64_t bytes_per_second = 0;
  bool balancing = false;                 // more moves or changes of leaders are about to be planned
  std::vector<load_move> load_moves = {}; // the newest first, finished or not; at most 100

  [[nodiscard]] bool settled() const { return total == 0 && removals.empty() && !balancing; }
};

// The rates are bytes a second over the nodes' last interval of reports, which is usually 10 s.
struct load_info {
  uint64_t produced = 0, consumed = 0;
  uint64_t replicated = 0;   // counted both where they are sent and where they are received
  uint64_t stored_bytes = 0; // on disk: of a partition one replica, otherwise all
};
struct node_load {
  int32_t node = -1;
  std::optional<load_info> load; // none: it has no recent report
  uint64_t free_bytes = 0;
};
struct topic_load {
  std::string topic;
  load_info load;
};
struct partition_load {
  topic_partition at;
  int32_t leader = -1;
  load_info load;
  bool is_too_heavy = false; // it overloads whichever node leads it
};
struct cluster_load {
  std::vector<node_load> nodes;
  std::vector<topic_load> topics; // the 200 busiest, the busiest first, and the 200 largest of the others
  std::vector<partition_load> partitions; // 100 of each
};

struct move_settings {
  std::optional<bool> paused = {};               // of balancing
  std::optional<uint64_t> bytes_per_second = {}; // of one node, in each direction
};
struct unclean_election {
  std::optional<int32_t> node = {}; // none: the one with the best log
  bool validate_only = false;       // nothing changes, and the notes say what would
  // The partition continues behind its objects in the bucket, on a node without its records. Errors also: not_found (it has no
  // objects), and those of the store.
  bool from_bucket = false;
};
struct drain_options {
  bool force = false;                  // also if the node cannot stop
  std::chrono::milliseconds keep = {}; // the node does not count as lost for so long
};

class admin {
public:
  explicit admin(cluster on) : cluster_(std::move(on)) {}

  // Errors: topic_exists, invalid_topic_name, invalid_partitions, invalid_replication_factor, invalid_config.
  result<topic_info> create_topic(const new_topic& topic) const;
  // Error: unknown_topic.
  result<void> delete_topic(std::string_view name) const;
  // Errors: unknown_topic, invalid_partitions (fewer than now), invalid_config.
  result<topic_info> alter_topic(const topic_change& change) const;
  // Error: unknown_topic.
  result<topic_description> describe_topic(std::string_view name) const;
  // In order of name.
  result<std::vector<topic_info>> list_topics() const { return cluster_.topics(); }

  // -- the description of a topic's columns. Errors of all: unknown_topic, topic_denied ---
  // None if nothing is published. A schema in the registry is not looked at.
  [[nodiscard]] result<std::optional<published_columns>> columns(std::string_view topic) const;
  // Empty JSON removes it. Without `replace` the caller becomes the owner, and another publisher's or owner's description stays.
  // Errors also: invalid_argument (a limit; or with the reason described_by_another).
  [[nodiscard]] result<void> publish_columns(std::string_view topic, const published_columns& columns,
                                             bool replace = false) const;

  // -- as in topic_info. Errors of both: unknown_topic, topic_denied, unsupported_version (a node runs release 0.6) ---
  // Hands the topic over, whatever records it has; empty: to nobody. Error also: invalid_argument.
  [[nodiscard]] result<void> set_owner(std::string_view topic, const std::string& owner) const;
  // Error also: invalid_argument, for false while the topic has an owner.
  [[nodiscard]] result<void> set_committed_only(std::string_view topic, bool committed_only) const;

  // Removes the records below `before` (none: all below the high watermark). Returns the new start of the
  // log. Errors: unknown_topic, unknown_partition, offset_out_of_range (above the high watermark).
  result<int64_t> delete_records(const topic_partition& at, std::optional<int64_t> before) const;
  // Removes the values that were replaced or deleted before this call from the files of all nodes, however long that takes. It waits
  // up to `patience` for what is in the way, such as a node that is down; the nodes go on when that has ended. Copies outside the
  // nodes, such as those of workers, are not looked at. Errors: unknown_topic, invalid_config (not compacted), unsupported_version.
  [[nodiscard]] result<topic_compaction>
  compact_topic(std::string_view topic, std::chrono::milliseconds patience = std::chrono::seconds{30}) const;

  // -- consumer groups ---
  // In order of id.
  result<std::vector<group_info>> list_groups() const;
  // Error: not_found.
  result<group_description> describe_group(std::string_view id) const;
  // Forgets the group and its offsets. Errors: not_found, invalid_argument (it has members).
  result<void> delete_group(std::string_view id) const;
  // Forgets the group's offsets in one topic; it may have members. Errors: unknown_topic, not_found (the group, or offsets
  // in this topic), invalid_argument (a member subscribes to the topic).
  result<void> delete_group_offsets(std::string_view id, std::string_view topic) const;
  // Lets the group go on at these offsets. Errors: invalid_argument (it has members), unknown_partition.
  result<void> seek_group(std::string_view id, const std::map<topic_partition, int64_t>& offsets) const;

  // -- transactions ---
  // All transactional ids, in order.
  result<std::vector<transaction_info>> list_transactions() const;
  // Error: not_found.
  result<transaction_info> describe_transaction(std::string_view id) const;
  // Aborts the open transaction as its timeout would. Error: not_found (the id, or an open transaction).
  result<void> abort_transaction(std::string_view id) const;

  // -- moves and nodes ---
  result<move_report> moves() const;
  result<cluster_load> load() const;
  result<decision> configure_moves(const move_settings& settings) const;
  // Begins the move, and replaces an earlier one. The first node becomes the preferred leader, and the partition is
  // pinned at the end. Errors: unknown_topic, unknown_partition, invalid_replica_assignment.
  result<decision> move_partition(const topic_partition& at, const std::vector<int32_t>& target) const;
  // Finished steps stay. Error also: no_move_in_progress.
  result<decision> cancel_move(const topic_partition& at) const;
  result<decision> unpin(const topic_partition& at) const;
  // Errors: election_not_needed, preferred_leader_not_available.
  result<decision> elect_preferred(const topic_partition& at) const;
  // Gives a partition without a leader one that may lack acknowledged records. Errors: election_not_needed,
  // eligible_leader_not_available.
  result<decision> elect_unclean(const topic_partition& at, const unclean_election& election = {}) const;
  // A partition whose replicas have all restarted waits ten minutes for in-sync replicas that are down. This ends the wait, and the
  // best log leads. Errors: election_not_needed; eligible_leader_not_available, if no log is known to be complete.
  result<decision> stop_waiting(const topic_partition& at) const;
  // Continues a partition whose only replica is damaged, without the lost records; the notes name their offsets. Errors:
  // election_not_needed (no damage is known), invalid_argument (it has other replicas), unknown_result (the node's copying goes on;
  // another call waits for it).
  result<decision> accept_loss(const topic_partition& at) const;
  // Error of these five: unknown_node.
  result<decision> can_stop(const std::vector<int32_t>& nodes) const;
  // Error: node_needed, if it cannot stop.
  result<decision> drain(int32_t node, const drain_options& options = {}) const;
  result<decision> undrain(int32_t node) const;
  // Begins the removal; moves() shows its progress. Error: node_needed, if a topic would lack nodes.
  result<decision> remove_nodes(const std::vector<int32_t>& nodes, bool lower_replicas = false) const;
  result<decision> cancel_removal(const std::vector<int32_t>& nodes) const;

  result<cluster_info> info() const { return cluster_.info(); }
  result<cluster_health> health() const { return cluster_.health(); }
  // Health reports a `pessoa recover`, and lost records, until this call. Error: not_found, if there is neither.
  result<void> acknowledge_recovery() const;
  // Reads every replica of the partition and compares them; takes as long as that does. A damaged replica is repaired
  // afterwards. Errors: unknown_topic, unknown_partition.
  result<partition_verification> verify(const topic_partition& at) const;
  // The events of a node after that position. If there are none, waits for one up to `wait`, and at most 10 s.
  // Error: not_found (no such node).
  result<event_page> events(int32_t node, event_position after = {},
                            std::chrono::milliseconds wait = {}) const;
  // The live actors of a node. Error: not_found (it is unknown or down).
  result<std::vector<actor_info>> actors(int32_t node) const;

private:
  cluster cluster_;
};

} // namespace pessoa::client
