// The map of the system: every role of a node and every message it takes. Read this first.
//
// Conventions: requests are plain sends that carry a responder (actors/responder.hpp), so no interface
// answers by message and nothing is lost with a dead actor. A message's type is its name. INTERNAL marks
// messages that a role sends to itself or gets from its services (commit service, storage pool).
#pragma once

#include "actors/messages.hpp"
#include "protocol/queue/requests.hpp"

#include <caf/atom.hpp>
#include <caf/fwd.hpp>
#include <caf/typed_actor.hpp>

#include <memory>

namespace pessoa::actors {

template <class T>
using ptr = std::shared_ptr<T>;

using tick_atom = caf::atom_constant<caf::atom("tick")>;     // INTERNAL: a deadline may have come
using retire_atom = caf::atom_constant<caf::atom("retire")>; // the epoch is over
using upkeep_atom = caf::atom_constant<caf::atom("upkeep")>; // retention, idle files, producers: now and then
using compact_atom = caf::atom_constant<caf::atom("compact")>; // INTERNAL: compaction goes on after a pause
using fold_atom = caf::atom_constant<caf::atom("fold")>; // INTERNAL: committed records are due for the table
using index_atom =
    caf::atom_constant<caf::atom("index")>; // INTERNAL: committed records are due for the index
using log_used_atom = caf::atom_constant<caf::atom("log_used")>; // files of the log may be open
using scrub_atom = caf::atom_constant<caf::atom("scrub")>;   // INTERNAL: the next log is due for the scrub
using disk_atom = caf::atom_constant<caf::atom("disk")>;     // free space may have changed
using poll_atom = caf::atom_constant<caf::atom("poll")>;     // INTERNAL: look at the free space again
using routes_atom = caf::atom_constant<caf::atom("routes")>; // leaders, links or coordinators have changed
using make_room_atom = caf::atom_constant<caf::atom("make_room")>; // the disk fills up: upload and evict now
using leaving_atom = caf::atom_constant<caf::atom("leaving")>;     // the node is about to stop
using roles_atom = caf::atom_constant<caf::atom("roles")>;         // INTERNAL: the next roles may be assigned
using rebalance_atom = caf::atom_constant<caf::atom("rebalance")>; // the group of a member rebalances

/// The PEER: stands for one process of another node while that is reachable. Controller and broker monitor it.
/// It exits with the link's reason.
using peer_actor = caf::typed_actor<caf::reacts_to<ptr<link_lost>>>;

/// Introduces a peer actor to those that monitor it, and repeats for each new link to the same process.
struct peer_linked {
  peer_actor actor;
  peer_identity peer; // generation 0: the node could not be reached, and the actor exits at once
  directory_id directory;
  uint16_t version = peer::version_max; // that both nodes speak
};

/// The MEMBER: stands for the connection of a member of a consumer group, and lives as long as that. The group's
/// coordinator monitors it, and tells it of rebalances. For a worker of a queue, the dispatcher monitors it.
using member_actor = caf::typed_actor<caf::reacts_to<rebalance_atom>>;

/// A request to the coordinator of a group.
struct group_command {
  protocol::group_request what;
  uint64_t connection = 0; // that it came on; later ones of this node have higher numbers
  responder_ptr<protocol::group_answer> reply;
  member_actor member = {};    // of that connection; null for requests that are no member's
  bool native = false;         // the member's session lasts as long as its actor, which passes rebalances on
  protocol::request_id id = 0; // the coordinator's own
};

/// A request of a worker to the dispatcher of its queue.
struct worker_command {
  std::string queue;
  protocol::worker_request what;
  member_actor member; // of the connection that it came on
  responder_ptr<protocol::worker_answer> reply;
};
// Between a leader and its archiver, see actors/archive/archiver_messages.hpp.
struct log_changed;
struct evicted_fetch;
struct archive_request;
// INTERNAL: an answer of the bucket, the log or the controller, see actors/archive/bucket_answer.hpp.
struct bucket_answer;
struct bucket_command; // see actors/archive/bucket_command.hpp

struct task_finished; // INTERNAL, see actors/queue/dispatcher.hpp

// One message a line:
// clang-format off

/// The LEADER: leads one partition for one epoch, on a borrowed log. It lives as long as the epoch.
using leader_actor = caf::typed_actor<
  // Appends a batch; answered when its acks level is reached.
  caf::reacts_to<ptr<produce_command>>,
  // Reads from an offset on; answered with data, or empty at its deadline.
  caf::reacts_to<ptr<fetch_command>>,
  caf::reacts_to<ptr<fetch_abandoned>>,
  // Where start, end or a time lies.
  caf::reacts_to<ptr<offset_query>>,
  // Where an epoch ended.
  caf::reacts_to<ptr<epoch_query>>,
  caf::reacts_to<ptr<status_query>>,
  caf::reacts_to<ptr<index_query>>,
  // Raises the log start; answered with the new one.
  caf::reacts_to<ptr<delete_records_command>>,
  caf::reacts_to<ptr<settings_change>>,
  caf::reacts_to<upkeep_atom>,
  caf::reacts_to<make_room_atom>,
  // Its archiver needs the log, or has found that a start may move.
  caf::reacts_to<ptr<archive_request>>,
  // The replica has read the log for its table.
  caf::reacts_to<log_used_atom>,
  // A follower's fetch or progress.
  caf::reacts_to<ptr<peer_word>>,
  // News within this epoch: the in-sync set, and which replicas are alive.
  caf::reacts_to<ptr<role_command>>,
  // Which nodes this one cannot reach.
  caf::reacts_to<ptr<links_changed>>,
  // From a transaction coordinator; one of them has moved.
  caf::reacts_to<ptr<transaction_message>>,
  caf::reacts_to<routes_atom>,
  // Answers all waiting requests, returns the log and ends.
  caf::reacts_to<retire_atom>,
  // INTERNAL
  caf::reacts_to<ptr<commit_written>>,
  caf::reacts_to<ptr<commit_done>>,
  caf::reacts_to<ptr<upkeep_done>>,
  caf::reacts_to<ptr<compaction_done>>,
  caf::reacts_to<compact_atom>,
  caf::reacts_to<ptr<follower_read_admitted>>,
  caf::reacts_to<ptr<follower_read>>,
  caf::reacts_to<ptr<paced_fetch>>,
  caf::reacts_to<ptr<proposal_answered>>,
  caf::reacts_to<ptr<index_answered>>,
  caf::reacts_to<tick_atom>>;

/// The ARCHIVER: copies the committed records of one partition to the bucket, reads them back, and deletes them there. It
/// lives as long as its leader, which monitors it.
using archiver_actor = caf::typed_actor<
  // The offsets and settings of the leader's log.
  caf::reacts_to<ptr<log_changed>>,
  // Reads below the local start; answered with data, or empty at its deadline.
  caf::reacts_to<ptr<evicted_fetch>>,
  caf::reacts_to<ptr<fetch_abandoned>>,
  // Searches by time; the query then goes back to the leader.
  caf::reacts_to<ptr<offset_query>>,
  caf::reacts_to<retire_atom>,
  // INTERNAL
  caf::reacts_to<ptr<bucket_answer>>,
  caf::reacts_to<tick_atom>>;

/// The REPLICA: owns one copy of a partition's log for as long as this node hosts it; lends it to the leading epoch, or
/// follows the leader with it.
using replica_actor = caf::typed_actor<
  // Whether this copy leads or follows, and in which epoch. An older role ends first.
  caf::reacts_to<ptr<role_command>>,
  caf::reacts_to<ptr<status_query>>,
  caf::reacts_to<ptr<settings_change>>,
  caf::reacts_to<upkeep_atom>,
  caf::reacts_to<make_room_atom>,
  // Messages of the leader to this follower.
  caf::reacts_to<ptr<peer_word>>,
  // A new link to the leader's node: requests over the old one are lost.
  caf::reacts_to<ptr<peer_linked>>,
  // As for the leader, from consumers in this node's rack; not_leader unless it follows and is in sync.
  caf::reacts_to<ptr<fetch_command>>,
  caf::reacts_to<ptr<fetch_abandoned>>,
  // The links of this node have changed; with their state, for a leader that has to hear of its role first.
  caf::reacts_to<routes_atom>,
  caf::reacts_to<ptr<links_changed>>,
  // Answered when the whole log has been read.
  caf::reacts_to<ptr<verify_command>>,
  // Reads the table of a coordinator's log.
  caf::reacts_to<ptr<table_query>>,
  // A follower asks for the newest high watermark, which it saves when it closes.
  caf::reacts_to<leaving_atom>,
  // Closes (or deletes) the copy and ends. Once.
  caf::reacts_to<ptr<replica_stop>>,
  // From the partition and the loan.
  caf::reacts_to<ptr<log_returned>>,
  caf::reacts_to<ptr<epoch_failed>>,
  // INTERNAL
  caf::reacts_to<ptr<log_job_done>>,
  caf::reacts_to<ptr<bucket_answer>>,
  caf::reacts_to<ptr<compaction_done>>,
  caf::reacts_to<compact_atom>,
  caf::reacts_to<ptr<table_job_done>>,
  caf::reacts_to<ptr<paced_fetch>>,
  caf::reacts_to<fold_atom>,
  caf::reacts_to<index_atom>,
  caf::reacts_to<ptr<replica_closed>>,
  caf::reacts_to<tick_atom>>;

/// The BROKER: follows the metadata log; starts and stops replicas to match it; publishes the routing snapshot.
using broker_actor = caf::typed_actor<
  caf::reacts_to<ptr<metadata_committed>>,
  // Answered when an index has been applied and published.
  caf::reacts_to<ptr<index_wait>>,
  // Answered when every replica of this node is open, or known to have failed.
  caf::reacts_to<ptr<all_ready_wait>>,
  // From a replica: the epoch's partition is up; its log failed.
  caf::reacts_to<ptr<struct partition_leading>>,
  caf::reacts_to<ptr<replica_failed>>,
  caf::reacts_to<ptr<replica_released>>,
  caf::reacts_to<disk_atom>,
  // INTERNAL, with a bucket: look whether logs have to make room.
  caf::reacts_to<make_room_atom>,
  // A link to another node stands. A lost node is the `down` of its peer actor.
  caf::reacts_to<ptr<peer_linked>>,
  // A request waits for a replica that may not have its role yet.
  caf::reacts_to<ptr<replica_wanted>>,
  // Passed on to the queue's dispatcher, which is started if need be.
  caf::reacts_to<ptr<worker_command>>,
  caf::reacts_to<ptr<loss_acceptance>>,
  // Moves leadership of this node's partitions to other nodes.
  caf::reacts_to<ptr<broker_leave>>,
  // Stops all replicas, then ends. Ignores records committed from now on. Sent once.
  caf::reacts_to<ptr<broker_stop>>,
  // INTERNAL
  caf::reacts_to<ptr<log_opened>>,
  caf::reacts_to<ptr<replica_gone>>,
  caf::reacts_to<ptr<replica_rebuilt>>,
  caf::reacts_to<ptr<leftovers_found>>,
  caf::reacts_to<ptr<failure_reported>>,
  caf::reacts_to<roles_atom>,
  caf::reacts_to<scrub_atom>,
  caf::reacts_to<poll_atom>,
  caf::reacts_to<upkeep_atom>,
  caf::reacts_to<tick_atom>>;

// clang-format on

/// A replica's word to its broker: epoch e of the partition is served by this actor now.
struct partition_leading {
  partition_key key;
  leader_epoch epoch{0};
  leader_actor partition;
};

// clang-format off

/// The CONTROLLER: this node's part in the metadata log. It votes or observes, and tells the broker what was committed, in order.
/// On the node that leads the log it decides what all nodes ask; elsewhere it hands requests on to that node.
using controller_actor = caf::typed_actor<
  // Any request, of this node.
  caf::reacts_to<ptr<controller_command>>,
  // Subscribes the broker to the committed metadata: its state, and every record behind that.
  caf::reacts_to<broker_actor>,
  // Raft, and requests of other nodes and their answers.
  caf::reacts_to<ptr<peer_word>>,
  // As for the broker.
  caf::reacts_to<ptr<peer_linked>>,
  // Decides waiting requests, transfers leadership, closes the log, ends.
  caf::reacts_to<ptr<controller_stop>>,
  // INTERNAL
  caf::reacts_to<ptr<metadata_commit_done>>,
  caf::reacts_to<ptr<metadata_position_saved>>,
  caf::reacts_to<ptr<metadata_snapshot_written>>,
  caf::reacts_to<tick_atom>>;

/// The GROUP COORDINATOR: looks after the consumer groups whose records lie in one partition of the offsets topic, on that
/// partition's leader, for one epoch.
using group_coordinator_actor = caf::typed_actor<
  // Any request about a group; answered when the decision is in the log.
  caf::reacts_to<ptr<group_command>>,
  // As for the leader.
  caf::reacts_to<ptr<transaction_message>>,
  // INTERNAL: a leader has told the epoch of a committed offset.
  caf::reacts_to<ptr<found_epoch>>,
  caf::reacts_to<routes_atom>,
  // The epoch is over: waiting requests are answered, and it ends.
  caf::reacts_to<retire_atom>,
  caf::reacts_to<upkeep_atom>,
  // INTERNAL
  caf::reacts_to<ptr<coordinator_log_event>>,
  caf::reacts_to<tick_atom>>;

/// The TRANSACTION COORDINATOR: looks after the transactional ids whose records lie in one partition of the transactions
/// topic, on that partition's leader, for one epoch.
using transaction_coordinator_actor = caf::typed_actor<
  // A request of a producer or an operator.
  caf::reacts_to<ptr<transaction_command>>,
  // From a participant.
  caf::reacts_to<ptr<transaction_message>>,
  // The broker has published new routes.
  caf::reacts_to<routes_atom>,
  caf::reacts_to<retire_atom>,
  caf::reacts_to<upkeep_atom>,
  // INTERNAL
  caf::reacts_to<ptr<coordinator_log_event>>,
  caf::reacts_to<ptr<producer_ids_arrived>>,
  caf::reacts_to<tick_atom>>;

/// The DISPATCHER: hands the records of one queue to its workers, for the partitions that this node leads.
using dispatcher_actor = caf::typed_actor<
  // Acknowledges and fetches; answered when the queue's coordinator has stored the outcome.
  caf::reacts_to<ptr<worker_command>>,
  // The coordinator has moved.
  caf::reacts_to<routes_atom>,
  // The node stops.
  caf::reacts_to<retire_atom>,
  // INTERNAL
  caf::reacts_to<ptr<task_finished>>,
  caf::reacts_to<tick_atom>>;

/// The BUCKET: reads the catalogs for the permit, and saves the offsets of the groups that this node coordinates. On the
/// controller's node it chooses the archive, writes the catalogs, and removes deleted topics. Only with --bucket.
using bucket_actor = caf::typed_actor<
  // Of an operator or a restore.
  caf::reacts_to<ptr<bucket_command>>,
  // The node stops.
  caf::reacts_to<retire_atom>,
  // INTERNAL
  caf::reacts_to<ptr<bucket_answer>>,
  caf::reacts_to<tick_atom>>;

/// The GATEWAY: hands out producer ids.
using gateway_actor = caf::typed_actor<
  caf::reacts_to<ptr<producer_id_request>>,
  // INTERNAL: the next block of ids arrived.
  caf::reacts_to<ptr<producer_ids_arrived>>>;

/// The SUPERVISOR: the root of a node's actors. It monitors bucket, broker, controller and gateway, and stops them in order.
using supervisor_actor = caf::typed_actor<
  // Answered when all logs are closed. Sent once.
  caf::reacts_to<ptr<node_stop>>>;

// clang-format on

} // namespace pessoa::actors
