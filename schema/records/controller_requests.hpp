// Requests to the controller, from its own node or from another one: plain values, so that they can be
// forwarded.
#pragma once

#include "schema/ids.hpp"
#include "schema/records/load_reports.hpp"
#include "schema/records/metadata_records.hpp"

#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace pessoa {

struct create_topic_request {
  std::string name;
  int32_t partitions = -1; // -1: one
  int32_t replicas = -1;   // -1: min(3, nodes), and 3 are wanted as nodes join
  std::map<std::string, std::string> config;
  bool validate_only = false;                        // decided, but not committed
  std::vector<partition_assignment> assignment = {}; // instead of the two numbers; it is pinned
  uint64_t restore_source = 0;            // not 0: begins a restore, or finds it begun (restore_mark)
  std::vector<topic_origin> origins = {}; // of a restore
  bool mirror = false;                    // likewise
  topic_id id = {};                       // of a restore from a bucket, as the next
  archive_origin archived = {};
  bool committed_only = false; // see topic_ownership; without effect until the cluster has its feature level
  friend bool operator==(const create_topic_request&, const create_topic_request&) = default;
};

struct alter_topic_request {
  std::string name;
  int32_t partitions = -1;                   // -1: as many as there are
  std::map<std::string, std::string> config; // the changes; an empty value restores the default
  bool replaces_config = false; // settings that do not stand in `config` go back to their defaults, too
  bool validate_only = false;   // as above
  int32_t replicas = -1;        // the new replication factor, which unpins all partitions; -1: as it is
  std::vector<partition_assignment> assignment = {}; // of the new partitions; it is pinned
  uint64_t restore_source = 0; // not 0: finishes the restore from this source, and does nothing else
  friend bool operator==(const alter_topic_request&, const alter_topic_request&) = default;
};

struct delete_topic_request {
  std::string name;
  std::optional<topic_id> id; // if set, it identifies the topic and `name` is ignored
  friend bool operator==(const delete_topic_request&, const delete_topic_request&) = default;
};

struct register_node_request {
  node_registered registration;
  friend bool operator==(const register_node_request&, const register_node_request&) = default;
};

struct allocate_producer_ids_request {
  node_id node;
  friend bool operator==(const allocate_producer_ids_request&,
                         const allocate_producer_ids_request&) = default;
};

// A directory that belongs to no cluster yet asks for the id of its node.
struct reserve_node_id_request {
  friend bool operator==(const reserve_node_id_request&, const reserve_node_id_request&) = default;
};

// A replica in a proposal, with the incarnation that was seen in sync. The controller refuses another one
// (KIP-903).
struct member_life {
  node_id node;
  incarnation life;
  friend auto operator<=>(const member_life&, const member_life&) = default;
  friend bool operator==(const member_life&, const member_life&) = default;
};

// The leader of a partition proposes another in-sync set. Compared for equality with what is committed: (epoch, partition
// epoch). It counts from the proposal on, until the leader knows a higher partition epoch (docs/internals/protocols/membership.md).
struct change_in_sync_request {
  partition_key key;
  member_life leader;
  leader_epoch epoch{0};
  int32_t partition_epoch = 0;
  std::vector<member_life> isr;
  bool swap = false; // the end of a move: `adding` takes the place of `removing`
  // Set by a replica of a partition that has no leader: it proposes itself, with what its log has. A controller of an earlier
  // release takes that for a stale proposal and refuses it, where a request of a new kind would end the link.
  std::optional<log_tip> candidate = {};
  offset log_start = no_offset; // of the candidate
  bool folder_lost = false;     // the candidate found no folder, so its log proves nothing
  offset high_watermark{0};     // the candidate knows that the records below it were committed
  friend bool operator==(const change_in_sync_request&, const change_in_sync_request&) = default;
};

// The log of a replica has failed, or its recovery found a loss: it leaves the in-sync set and cannot be
// elected.
struct replica_failed_request {
  partition_key key;
  member_life replica;
  std::string why;
  friend bool operator==(const replica_failed_request&, const replica_failed_request&) = default;
};

// The node is about to stop: its partitions get other leaders first. Answered when it leads only partitions
// without another possible leader.
struct leave_request {
  member_life node;
  friend bool operator==(const leave_request&, const leave_request&) = default;
};

// An operator has seen that the cluster was recovered, or has lost records.
struct acknowledge_recovery_request {
  friend bool operator==(const acknowledge_recovery_request&, const acknowledge_recovery_request&) = default;
};

// A node reports the state of its disk.
struct mark_disk_request {
  member_life node;
  bool low = false, full = false;
  friend bool operator==(const mark_disk_request&, const mark_disk_request&) = default;
};

// A node has found that the leader's metadata log lacks its history.
struct mark_diverged_request {
  node_id node;
  friend bool operator==(const mark_diverged_request&, const mark_diverged_request&) = default;
};

// A replica is about to truncate records that it knows as committed, or a leader to abandon objects of the bucket.
struct record_loss_request {
  records_lost loss;
  // With an epoch: refused unless this node leads the partition in it, and accepted only by committing a record.
  node_id leader{-1};
  leader_epoch epoch = no_epoch;
  friend bool operator==(const record_loss_request&, const record_loss_request&) = default;
};

// -- requests of operators ---

struct move_partition_request {
  enum class action : uint8_t { move, cancel, unpin };
  std::string topic;
  partition_id partition;
  action what = action::move;
  std::vector<node_id> target = {}; // of `move`; the first is the preferred leader
  bool keep_size = false;           // refuse a target with another number of replicas
  friend bool operator==(const move_partition_request&, const move_partition_request&) = default;
};

struct configure_moves_request {
  std::optional<bool> paused;
  uint64_t bytes_per_second = 0; // 0: as it is
  friend bool operator==(const configure_moves_request&, const configure_moves_request&) = default;
};

// Elects the preferred replica; with `unclean`, a replica that may lack committed records.
struct elect_leader_request {
  std::string topic;
  partition_id partition;
  bool unclean = false;
  node_id node{-1};           // of an unclean election; -1: the one with the best log
  bool validate_only = false; // only the notes are wanted
  // Of an unclean election: the partition continues behind this object.
  std::optional<partition_origin> origin = {};
  // Instead of both kinds: the best log leads now that would lead after the wait for replicas that are down.
  bool ends_wait = false;
  friend bool operator==(const elect_leader_request&, const elect_leader_request&) = default;
};

// Asks whether these nodes can stop without an outage. The answer is in `obstacles`.
struct check_stop_request {
  std::vector<node_id> nodes;
  friend bool operator==(const check_stop_request&, const check_stop_request&) = default;
};

struct drain_node_request {
  node_id node;
  bool drain = true;   // false: undrain
  bool force = false;  // also if it cannot stop
  int64_t keep_ms = 0; // the node does not become lost for so long
  friend bool operator==(const drain_node_request&, const drain_node_request&) = default;
};

struct remove_nodes_request {
  std::vector<node_id> nodes;
  bool lower_replicas = false;
  bool cancel = false;
  friend bool operator==(const remove_nodes_request&, const remove_nodes_request&) = default;
};

// Asks for the controller's own state: `node`, `quorum`, `balancing` and `load_moves`.
struct describe_controller_request {
  friend bool operator==(const describe_controller_request&, const describe_controller_request&) = default;
};

// Of a backup. Every action but `end` renews the lease. The outcome's index names a new hold.
struct change_hold_request {
  enum class action : uint8_t { begin, add_new_topics, renew, end };
  action what = action::begin;
  metadata_index hold{-1};             // of all but `begin`
  std::vector<topic_id> released = {}; // of `renew`
  friend bool operator==(const change_hold_request&, const change_hold_request&) = default;
};

// Of a bucket actor. It is accepted only by committing a record.
struct choose_bucket_request {
  archive_id archive;
  std::string bucket;
  archive_id replaces; // refused unless the cluster has this archive (nil: none), or the chosen one
  bool claims = false; // ends bucket_chosen::restoring
  bool owns = false;   // ends bucket_chosen::inherited
  friend bool operator==(const choose_bucket_request&, const choose_bucket_request&) = default;
};

// Ends a restore from a bucket: the archive becomes the cluster's.
struct adopt_archive_request {
  archive_id archive;
  uint32_t topics = 0;    // so many have been created from it
  bool rehearsal = false; // see bucket_chosen
  friend bool operator==(const adopt_archive_request&, const adopt_archive_request&) = default;
};

struct publish_columns_request {
  topic_id topic;
  stored_columns columns; // without JSON, the description is removed
  bool replaces = false;  // also that of another publisher or owner
  friend bool operator==(const publish_columns_request&, const publish_columns_request&) = default;
};

struct change_ownership_request {
  topic_id topic;
  ownership_action what = ownership_action::claim;
  std::string owner = {}; // the writer that asks, or the new owner; `share` and `hand_over` may name none
  friend bool operator==(const change_ownership_request&, const change_ownership_request&) = default;
};

struct report_load_request {
  load_report report; // of one node
  friend bool operator==(const report_load_request&, const report_load_request&) = default;
};
struct describe_load_request {
  friend bool operator==(const describe_load_request&, const describe_load_request&) = default;
};

// A node of a permissive cluster has long served no caller that enforcing would refuse. It gets no answer.
struct report_quiet_request {
  uint64_t process = 0;
  friend bool operator==(const report_quiet_request&, const report_quiet_request&) = default;
};

using controller_request =
    std::variant<create_topic_request, alter_topic_request, delete_topic_request, register_node_request,
                 allocate_producer_ids_request, reserve_node_id_request, change_in_sync_request,
                 replica_failed_request, leave_request, acknowledge_recovery_request, mark_disk_request,
                 mark_diverged_request, record_loss_request, move_partition_request, configure_moves_request,
                 elect_leader_request, check_stop_request, drain_node_request, remove_nodes_request,
                 describe_controller_request, access_changed, change_hold_request, choose_bucket_request,
                 adopt_archive_request, publish_columns_request, report_load_request, describe_load_request,
                 change_ownership_request, report_quiet_request, compaction_requested>;

// How far a node has stored the metadata log.
struct quorum_member {
  node_id node;
  directory_id directory;
  bool voter = false;
  offset log_end = no_offset; // no_offset: the controller has no link to it
  friend bool operator==(const quorum_member&, const quorum_member&) = default;
};
struct quorum_state {
  leader_epoch term = no_epoch;
  offset committed_end{0};
  std::vector<quorum_member> members;
  friend bool operator==(const quorum_state&, const quorum_state&) = default;
};

// The decision. Each request fills its own fields; `index` is that of the newest record behind the answer.
struct controller_outcome {
  metadata_index index{-1};
  std::optional<topic_id> topic;
  producer_id first_producer{0};
  int64_t producers = 0;
  node_id node{-1};
  std::optional<partition_changed>
      partition; // the committed record, also beside a refusal that raised its epoch
  std::vector<std::string> obstacles = {}; // to stopping nodes, one sentence each
  std::vector<std::string> notes = {};     // for the operator, likewise
  quorum_state quorum = {};
  bool balancing = false; // the controller is about to plan moves, or to change preferred leaders
  load_report load = {};
  std::vector<moved_for_load> load_moves = {}; // the newest first
  friend bool operator==(const controller_outcome&, const controller_outcome&) = default;
};

} // namespace pessoa
