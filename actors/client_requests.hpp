// The messages that carry a client's request to a partition, and their answers. The protocols' handlers see these
// through api/front.hpp, so this header stays free of CAF.
#pragma once

#include "actors/responder.hpp"
#include "persistence/log/partition_log.hpp"
#include "protocol/partition/epoch_rules.hpp"
#include "protocol/partition/partition_leader.hpp"
#include "schema/records/purge_marks.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <vector>

namespace pessoa::actors {

struct append_condition {
  std::string key;             // of all records
  offset expected = no_offset; // its newest record; no_offset: it is absent
};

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
  bool restored = false;               // as in protocol::produce_input
  bool adds_partition = false;         // likewise
  bool follows_unacknowledged = false; // likewise
  uint64_t connection = 0;             // likewise
  peer::write_origin origin = {};      // likewise
  bool dead_letters = false;           // likewise
  std::shared_ptr<const append_condition> condition = nullptr;
  std::optional<std::vector<uint64_t>> key_hashes = {}; // the partition's own; nullopt: not known
};

struct fetched {
  bytes batches;
  offset next{0};
  offset high_watermark{0};
  offset log_start{0};
  std::shared_ptr<void> charge;            // the batches' place in a budget; let go of with them
  persistence::stored_extent there;        // what lay there to be read
  offset last_stable = no_offset;          // -1: the high watermark
  std::vector<aborted_range> aborted = {}; // if asked for: those that overlap the batches
  bool cold = false;                       // read from behind the page cache's budget
  node_id read_replica{-1};      // not -1: nothing was read, and the client is to fetch from this follower
  bool downloading = false;      // nothing was read, because the records are still to come from the bucket
  purge_marks purged = {};       // of the log, after the read
  offset cleaned_by_all{0};      // before the read, every replica had compacted the log below it
  bool all_have_records = false; // true: no batch is empty; false: some may be
  offset end_max = no_offset;    // as in protocol::fetch_nothing

  [[nodiscard]] offset stable_end() const { return last_stable == no_offset ? high_watermark : last_stable; }
};

// Of a client that names its rack (api/read_locality.hpp).
struct read_locality {
  bool in_rack = false;             // this node is, so it serves as a follower too
  std::vector<node_id> nearby = {}; // otherwise the replicas that are, and that the client can reach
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
  bool committed = false;      // reads below the last stable offset only
  bool with_aborted = false;   // lists the aborted ranges, as a committed fetch does
  read_locality locality = {};
  uint64_t reader = 0; // whose share of the block cache evicted records take; 0: the node's own
  // The caller passes on only so many bytes of a larger batch, and then fetches it again for the next part.
  size_t part_end = SIZE_MAX;
  bool is_for_writer = false; // the caller sees no record, and needs the right to write instead

  [[nodiscard]] bool lists_aborted() const { return committed || with_aborted; }
};
// INTERNAL: the answer to a fetch, which the partition sends when it is due (protocol::cold_read_pacer).
struct paced_fetch {
  responder_ptr<fetched> reply;
  fetched answer;
  instant due;
};
// The caller of a parked fetch has gone.
struct fetch_abandoned {
  std::shared_ptr<fetch_command> command;
};

struct offset_query {
  // newest: the largest time. local_start: the first offset on the disks. uploaded: the last offset in the bucket, or -1.
  enum class place : uint8_t { start, end, time, newest, local_start, uploaded } at = place::end;
  timestamp time = no_timestamp;
  std::optional<leader_epoch> known_epoch;
  responder_ptr<struct offset_answer> reply;
  bool committed = false; // the end is the last stable offset
  // The partition's own: the bucket has been searched below this offset, and that was the best record there.
  offset searched_end{0};
  std::optional<persistence::partition_log::time_position> found_in_bucket = {};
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
  offset of_record =
      no_offset; // in place of `epoch`: the one that has written this record, if the log has it
};

struct partition_status {
  partition_key key;
  leader_epoch epoch = no_epoch;
  offset log_start{0}, high_watermark{0}, log_end{0};
  uint64_t bytes = 0;
  size_t segments = 0;
  std::optional<error> failed;
  std::vector<timestamp> times = {}; // see status_query; empty while the log is in other hands
  offset copied_end = no_offset;     // from a leader: the durable end of the replica that a move adds
  int64_t lag = 0;                   // from a follower: the committed records that it lacks
  std::shared_ptr<const producer_table> producers = nullptr; // from a leader, if asked for
  std::optional<protocol::partition_cut> cut = {};           // likewise, if the followers have confirmed it
  offset local_start{0};    // records from the log start to here are in the bucket only
  offset tombstones_end{0}; // see purge_marks
  std::string owner = {};   // from a leader: behind `log_end` it takes only this writer's records
};
struct status_query {
  responder_ptr<partition_status> reply;
  std::vector<offset> unread = {}; // also answers when the batches with these offsets begin; -1: not known
  bool confirmed = false;          // the high watermark is -1 unless the followers confirm the leader
  bool with_producers = false;
  bool with_cut = false; // requires `confirmed`
};

// Those about keys are linearizable. Errors also: overloaded, at the deadline.
struct index_query {
  index_request what;
  instant deadline;
  responder_ptr<index_answer> reply;
};

struct delete_records_command {
  offset before{-1}; // -1: the last stable offset
  responder_ptr<offset> reply;
};

struct verified_log {
  offset start{0};          // from here on, equal replicas have equal digests
  offset high_watermark{0}; // as far as this replica knows
  uint64_t bytes = 0;
  uint64_t digest = 0; // 0: none was made
};

} // namespace pessoa::actors
