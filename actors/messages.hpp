// The messages between the actors of one node: plain value types, carried as shared pointers and read by one
// receiver.
//
// A message never leaves the node; between nodes there are only Cap'n Proto messages. Each kind has its own type, so the
// interfaces (actors/interfaces.hpp) read as a list of these names.
#pragma once

#include "actors/client_requests.hpp"
#include "actors/follower_read_budget.hpp"
#include "actors/peers.hpp"
#include "actors/responder.hpp"
#include "persistence/commit/commit_service.hpp"
#include "persistence/log/log_salvage.hpp"
#include "persistence/log/partition_log.hpp"
#include "protocol/group/requests.hpp"
#include "protocol/metadata/controller_rules.hpp"
#include "protocol/metadata/metadata_image.hpp"
#include "protocol/partition/epoch_rules.hpp"
#include "protocol/partition/partition_leader.hpp"
#include "protocol/partition/replica_roles.hpp"
#include "protocol/transaction/requests.hpp"
#include "schema/records/metadata_records.hpp"
#include "schema/records/table_view.hpp"

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace pessoa::actors {

// -- to a partition; the requests of clients are in actors/client_requests.hpp ---

class replica_index;

struct settings_change {
  topic_config config;
  std::shared_ptr<replica_index> index = nullptr; // from a replica to its leader
};

struct commit_written { // INTERNAL, from the commit service, before the sync
  offset end;
};
struct commit_done { // INTERNAL, from the commit service
  persistence::commit_outcome outcome;
};
struct upkeep_done { // INTERNAL, retention or DeleteRecords ran
  result<uint64_t> freed_bytes;
  responder_ptr<offset> reply; // of DeleteRecords, else null
};

struct compaction_done { // INTERNAL, a piece of a round of compaction is over
  uint64_t round = 0;
  result<void> outcome;
};

struct links_changed { // from the broker
  protocol::reachability links;
  bool may_hand_over = true;
};

struct follower_read_admitted { // INTERNAL, the budget of that follower's node has room for the read
  protocol::read_for_follower read;
  bool moves = false;
  follower_read_budget::ticket room;
};
struct follower_read { // INTERNAL, the read for a follower is over
  node_id follower;
  bytes moved = {};                                // the batches, if a move adds that follower
  std::optional<protocol::sent_batches> sent = {}; // nullopt: it has failed
};
struct index_answered { // INTERNAL
  protocol::request_id id = 0;
  result<index_answer> answer;
  offset position{0}; // of the index
};

struct proposal_answered { // INTERNAL, the controller has answered, or the request was dropped
  result<controller_outcome> outcome;
  std::optional<int64_t> query_round = {}; // it was an epoch query of this round
};

// -- to a replica ---

// The newest committed state of the partition: this copy leads, follows, or waits for a leader.
using role_command = protocol::role_assignment;
// The loan came back: no epoch uses the log any more and no I/O is outstanding.
struct log_returned {
  std::unique_ptr<persistence::partition_log> log;
};
struct epoch_failed { // the log's store has failed while it was lent
  error why;
  bool damaged = false; // its bytes are wrong, and a new copy would work
};
struct replica_stop {
  bool remove = false; // delete the data too: an explicit committed record said so
  responder_ptr<partition_key> reply;
  bool set_aside = false; // move the data out of the way instead
};
// Reads the whole log, and verifies every byte. A damaged replica fails, unless it is the last one in sync.
struct verify_command {
  offset from{0}, end{0};        // of the records in the digest; end = no_offset: nothing is read
  uint64_t bytes_per_second = 0; // 0: no limit
  responder_ptr<verified_log> reply;
  std::shared_ptr<class log_verification> progress = nullptr; // the replica's own
};
struct log_job_done { // INTERNAL, while it follows: its log was written to, cut or looked after
  uint64_t role = 0;  // of the replica's roles, the one that began it
  std::optional<persistence::commit_outcome> written;
  result<void> outcome; // of everything else
};
// A read runs on the storage pool; its answer is then delivered in the actor that has asked.
struct table_answer {
  std::function<void()> deliver;
};
using table_read = std::function<result<table_answer>(table_view&)>;
// From the coordinator of this epoch: the log is committed below `end`. The read sees all of that.
struct table_query {
  leader_epoch epoch = no_epoch;
  offset end{0};
  table_read read; // may be null, with `reply`
  responder_ptr<table_answer> reply;
};
struct table_job_done { // INTERNAL
  offset end{0};        // that the job was to reach
  bool reached = false, used_log = false;
  result<void> outcome;
  bool log_failed = false;                           // the error is the log's
  std::vector<std::shared_ptr<table_query>> queries; // not answered yet
};
struct replica_closed { // INTERNAL
  result<void> outcome;
  responder_ptr<partition_key> reply;
};

// -- to the broker ---

struct metadata_committed { // in order of index, each exactly once
  std::vector<metadata_record> records;
  metadata_index last{0}; // index of the last of `records`
  // The state before `records`, for a receiver that has not heard of all that led to it. Else null.
  std::shared_ptr<const protocol::metadata_image> state = nullptr;
};
struct log_opened { // INTERNAL
  partition_key key;
  result<std::unique_ptr<persistence::partition_log>> log;
  persistence::recovery_report report;
};
struct replica_failed {
  partition_key key;
  error why;
  bool damaged = false; // as of epoch_failed
};
struct failure_reported { // INTERNAL: the controller has taken it
  partition_key key;
};
struct replica_released { // it is no replica any more, and the leader of that epoch has all its records
  partition_key key;
  leader_epoch epoch;
};
struct replica_wanted {
  partition_key key;
};

struct replica_gone { // INTERNAL: a stopped replica has closed (or deleted) its copy
  partition_key key;
  std::optional<error> problem;
};
// A partition whose only replica is damaged is to go on without the lost records. Answered when its new log is open.
struct loss_acceptance {
  partition_key key;
  partition_origin in_bucket;
  responder_ptr<std::vector<persistence::lost_offsets>> reply;
};
struct replica_rebuilt { // INTERNAL
  replica_gone closed;
  result<std::vector<persistence::lost_offsets>> lost;
};
struct leftovers_found { // INTERNAL: the copies on the disk that this life does not host
  std::vector<partition_key> copies;
  // In a second message: the journal's frames that no copy takes are set aside, except those of these logs.
  std::optional<std::vector<partition_key>> stranded = {};
};
struct broker_stop {
  responder_ptr<bool> reply; // true: every log was closed in order, so the stop is clean
};
// Before a stop: moves leadership of this node's partitions to other nodes. Answered when that has been
// applied here, or at once if no other replica can lead.
struct broker_leave {
  responder_ptr<metadata_index> reply;
};
struct index_wait { // answered when the broker has applied `index` and published it
  metadata_index index{0};
  instant deadline;
  responder_ptr<metadata_index> reply;
};
struct ready_replicas {
  size_t hosted = 0;
  size_t failed = 0; // could not be opened, or have failed since
};
// Answered when every replica of this node is open and leads where it should, or has failed.
struct all_ready_wait {
  responder_ptr<ready_replicas> reply;
};

// -- to the controller ---

// Any request, from this node; it is handed on to the node that leads the metadata log. Unknown when that one was lost.
struct controller_command {
  controller_request what;
  responder_ptr<controller_outcome> reply;
};

struct committed_change {
  metadata_index index{0};
  std::optional<topic_id> topic;
};
struct controller_stop {
  responder_ptr<bool> reply;
};
struct metadata_commit_done { // INTERNAL: vote and entries are on disk, or not
  persistence::commit_outcome outcome;
};
struct metadata_position_saved { // INTERNAL: the newest applied record is in the vote file, or not
  protocol::log_position position;
  result<void> outcome;
};
struct metadata_snapshot_written { // INTERNAL: a snapshot of the metadata is on disk, or not
  offset end;                      // of the log that it replaces
  leader_epoch last_term;
  result<bytes> content;
};

// -- to coordinators ---

struct transaction_command {
  protocol::transaction_request what;
  uint64_t connection = 0; // as in group_command
  responder_ptr<protocol::transaction_answer> reply;
};
// From a transaction coordinator to a participant, or back.
using transaction_message = peer::transaction_message;
// INTERNAL: to a group coordinator.
using found_epoch = protocol::found_epoch;

// INTERNAL: an answer to the coordinator's log, and the attempt that has asked for it.
struct coordinator_log_event {
  uint64_t attempt = 0;
  std::function<void()> handle;
};

// -- to a peer ---

struct link_lost {
  std::string why;
};

// -- to the supervisor ---

struct node_stop {
  responder_ptr<bool> reply; // true: every log was closed in order, so the stop is clean
};

// -- to the gateway ---

struct producer_ids_arrived { // INTERNAL
  result<controller_outcome> block;
};
struct producer_id_request {
  responder_ptr<producer_id> reply;
};

} // namespace pessoa::actors
