// The messages between the actors of one node: plain value types, carried as shared pointers and read by one
// receiver.
//
// A message never leaves the node; between nodes there are only Cap'n Proto messages. Each kind has its own type, so the
// interfaces (actors/interfaces.hpp) read as a list of these names.
#pragma once

#include "actors/peers.hpp"
#include "actors/responder.hpp"
#include "persistence/commit/commit_service.hpp"
#include "persistence/log/partition_log.hpp"
#include "protocol/group/requests.hpp"
#include "protocol/metadata/controller_rules.hpp"
#include "protocol/metadata/metadata_image.hpp"
#include "protocol/partition/epoch_rules.hpp"
#include "protocol/partition/partition_leader.hpp"
#include "protocol/partition/replica_roles.hpp"
#include "schema/records/metadata_records.hpp"
#include "schema/records/table_view.hpp"

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace pessoa::actors {

// -- to a partition ---

struct produce_command {
  batch_facts facts; // of validate_batch, done where the bytes came in
  // Exactly facts.header.size() bytes, ours to stamp until it is handed to the log.
  std::shared_ptr<uint8_t[]> batch;
  protocol::acks level = protocol::acks::all;
  instant deadline;
  std::optional<leader_epoch> known_epoch;
  std::shared_ptr<void> charge; // the bytes' place in a budget; let go of with the batch
  responder_ptr<protocol::produced> reply;
  // Another batch of the same partition that came at the same moment: one message for all of them.
  std::shared_ptr<produce_command> next;
};

struct fetched {
  bytes batches;
  offset next{0};
  offset high_watermark{0};
  offset log_start{0};
  std::shared_ptr<void> charge;     // the batches' place in a budget; let go of with them
  persistence::stored_extent there; // what lay there to be read
};

struct fetch_command {
  offset from{0};
  size_t bytes_min = 1;
  size_t bytes_max = 1 << 20;
  instant deadline;
  std::optional<leader_epoch> known_epoch;
  leader_epoch epoch_before = no_epoch; // of the record before `from`, as far as the client knows
  // True: a first batch that is larger than bytes_max is returned all the same, so that consumers make
  // progress (KIP-74). False: it is neither returned nor read.
  bool whole_batch = true;
  // Asked before batches are read into memory: their place in a budget, or null when it is full. Any thread; may be empty.
  std::function<std::shared_ptr<void>(size_t bytes)> reserve;
  responder_ptr<fetched> reply;
  protocol::request_id id = 0; // the partition's own
};
// The caller of a parked fetch has gone.
struct fetch_abandoned {
  std::shared_ptr<fetch_command> command;
};

struct offset_query {
  enum class place : uint8_t { start, end, time, newest } at = place::end; // newest: the largest time
  timestamp time = no_timestamp;
  std::optional<leader_epoch> known_epoch;
  responder_ptr<struct offset_answer> reply;
};
struct offset_answer {
  offset at = no_offset; // -1: no record is that young
  timestamp time = no_timestamp;
  leader_epoch epoch = no_epoch; // that wrote the record there; at the end, the one that will
  offset log_end{0};
};

// Where an epoch ended, so that a replica or client can tell whether its log matches (KIP-101, KIP-320).
struct epoch_query {
  leader_epoch epoch = no_epoch;
  std::optional<leader_epoch> known_epoch;
  responder_ptr<protocol::epoch_end> reply;
};

struct partition_status {
  partition_key key;
  leader_epoch epoch = no_epoch;
  offset log_start{0}, high_watermark{0}, log_end{0};
  uint64_t bytes = 0;
  size_t segments = 0;
  std::optional<error> failed;
  std::vector<timestamp> times = {}; // see status_query; empty while the log is in other hands
};
struct status_query {
  responder_ptr<partition_status> reply;
  std::vector<offset> unread = {}; // also answers when the batches with these offsets begin; -1: not known
  bool confirmed = false;          // the high watermark is -1 unless the followers confirm the leader
};

struct delete_records_command {
  offset before{-1}; // -1: the high watermark
  responder_ptr<offset> reply;
};

struct settings_change {
  topic_config config;
};

struct commit_done { // INTERNAL, from the commit service
  persistence::commit_outcome outcome;
  size_t bytes = 0;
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

struct follower_read { // INTERNAL, the read for a follower is over
  node_id follower;
};
struct proposal_answered { // INTERNAL, the controller has answered, or the request was dropped
  result<controller_outcome> outcome;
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
struct verified_log {
  offset start{0};          // from here on, equal replicas have equal digests
  offset high_watermark{0}; // as far as this replica knows
  uint64_t bytes = 0;
  uint64_t digest = 0; // 0: none was made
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
struct replica_gone { // INTERNAL: a stopped replica has closed (or deleted) its copy
  partition_key key;
  std::optional<error> problem;
};
struct leftovers_found { // INTERNAL: the copies on the disk that this life does not host
  std::vector<partition_key> copies;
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

// -- to the coordinator of consumer groups ---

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
