// The messages between the nodes of a cluster: plain value types. schema/wire/peer.capnp is their form on the
// wire.
//
// Every message comes over a link whose handshake has proven cluster, node and process (node/peer/). It is
// sent at most once, in order per node and lane, and is lost when the link breaks: a sender that needs an
// answer asks again. Messages about an epoch or a term name it, and it must be equal (failures R5).
//
// An `end` is one past the last record, as everywhere.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/base/result.hpp"
#include "schema/ids.hpp"
#include "schema/records/controller_requests.hpp"
#include "schema/records/queue_messages.hpp"
#include "schema/records/transaction_messages.hpp"
#include "schema/records/upload_messages.hpp"

#include <optional>
#include <variant>

namespace pessoa::peer {

// Versions of this protocol. Two nodes speak the highest that both know. Releases 0.4 to 0.6 speak 4. Version 5 has the same
// messages, and shows that the node's controller raises the metadata to oldest_feature_level.
inline constexpr uint16_t version_min = 4, version_max = 5, version_with_gate = 5;

// A higher term or epoch in a message is refused: counting on from it could overflow.
inline constexpr leader_epoch epoch_max{INT32_MAX / 2};

// -- Raft on the metadata log. A term is the epoch that the log's batches carry; an entry is a batch, and is never split ---

struct vote_request {
  leader_epoch term;      // that the candidate would begin
  leader_epoch last_term; // of its log
  offset log_end;
  bool pre = false;      // asks whether it would get the vote; changes nothing
  bool transfer = false; // the leader asked for this election: voters vote although they still hear it
  friend bool operator==(const vote_request&, const vote_request&) = default;
};
struct vote_answer {
  leader_epoch term;
  bool pre = false;
  bool granted = false;
  friend bool operator==(const vote_answer&, const vote_answer&) = default;
};
// Also the leader's sign of life, with no batches.
struct append_request {
  leader_epoch term;
  offset from{0};           // where `batches` begin
  leader_epoch term_before; // of the record before `from`; no_epoch at the beginning
  bytes batches;            // whole, as they lie in the log
  offset committed_end{0};
  uint64_t round = 0; // counts the leader's requests to this node: an answer names the one it is for
  friend bool operator==(const append_request&, const append_request&) = default;
};
struct append_answer {
  leader_epoch term;
  uint64_t round = 0;
  bool matched = false;    // `from` and `term_before` agree with this log
  offset end{0};           // matched: synced up to here; else: the logs may agree below this
  leader_epoch last_term;  // not matched: the term of the record before `end`
  bool recovering = false; // the node has lost its log, and must not count toward a majority
  friend bool operator==(const append_answer&, const append_answer&) = default;
};
// The leader hands over: begin an election now.
struct take_over {
  leader_epoch term;
  friend bool operator==(const take_over&, const take_over&) = default;
};
// A part of a snapshot, for a node that needs entries which the leader's log no longer has. Also the leader's sign of life to it,
// with no data.
struct snapshot_part {
  leader_epoch term;
  offset end{0};          // the snapshot replaces the log below this
  leader_epoch last_term; // of the record before `end`
  uint64_t size = 0;      // of the whole snapshot, in bytes
  uint64_t at = 0;        // where `data` begins in it
  bytes data;
  uint64_t round = 0; // as of append_request
  friend bool operator==(const snapshot_part&, const snapshot_part&) = default;
};
struct snapshot_answer {
  leader_epoch term;
  offset end{0};       // of the snapshot
  uint64_t stored = 0; // bytes of it that have arrived, from its beginning
  uint64_t round = 0;
  friend bool operator==(const snapshot_answer&, const snapshot_answer&) = default;
};
using raft_message = std::variant<vote_request, vote_answer, append_request, append_answer, take_over,
                                  snapshot_part, snapshot_answer>;

// Where a term's records begin in the metadata log, and the nonce of its term_began.
struct term_start {
  metadata_index index{0};
  uint64_t nonce = 0;
  friend bool operator==(const term_start&, const term_start&) = default;
};
// The leader's log in outline, sent before its first append_request over a link.
struct leader_history {
  leader_epoch term;
  std::vector<term_start> terms; // ascending; each ends where the next begins
  metadata_index last{-1};       // of the log
  metadata_index committed{-1};
  friend bool operator==(const leader_history&, const leader_history&) = default;
};

// -- requests to the controller, by way of any node's controller actor ---

struct ask_controller {
  uint64_t id = 0; // of the asking life
  controller_request what;
  friend bool operator==(const ask_controller&, const ask_controller&) = default;
};
struct controller_answered {
  uint64_t id = 0;
  error refused; // ec::none: done
  controller_outcome outcome;
  friend bool operator==(const controller_answered&, const controller_answered&) = default;
};

// -- replication of partitions ---

// A follower fetches the records behind its log. The leader keeps the request until it has an answer, and with a
// window also after that; a new one replaces it.
struct replica_fetch {
  partition_key key;
  leader_epoch epoch;      // that the follower follows
  incarnation life;        // of the follower
  offset from{0};          // the follower's log end
  leader_epoch last_epoch; // of the record before `from`; no_epoch when there is none
  offset told{0};          // the high watermark that the follower knows
  uint32_t bytes_max = 1 << 20;
  offset told_start{0}; // the log start that the follower knows
  bool removed = false; // the sender is no replica any more, and only asks whether the leader has its records
  int64_t number = 0;   // repeated by the answers
  uint32_t window_bytes =
      0; // the leader may send so much beyond the reported durable end; 0: one answer only
  offset told_local_start{0}; // the leader's local start that the follower knows
  bool wants_room = false;    // the follower's disk fills up: the leader is to upload and evict at once
  friend bool operator==(const replica_fetch&, const replica_fetch&) = default;
};
// The leader's answer.
struct replica_data {
  partition_key key;
  leader_epoch epoch;
  incarnation life; // of the follower that asked
  offset from{0};
  bytes batches;         // may be empty: the high watermark has moved
  timestamp append_time; // of the newest of them, by the leader's clock: retention goes by it
  offset high_watermark{0};
  offset log_start{0};      // where every replica's log is to begin; the leader's own goes last
  offset cleaned_by_all{0}; // every replica has compacted its log up to here
  offset purged_end{0};     // tombstones below it may be missing from the leader's log
  offset last_stable{0};
  bool may_use_reserve = false; // the leader accepts no more records, and needs this follower to commit these
  int64_t fetch_number = 0;
  bool stays_parked = false; // more answers to that fetch follow, from the end of these batches on
  // The limit of read_committed. Unlike `last_stable`, a backup does not hold it back.
  offset consumer_stable = no_offset;
  offset local_start{0};                 // the records below it are in the bucket; 0: none is evicted
  timestamp evicted_time = no_timestamp; // none of these has a later time
  // With `purged_end`, the leader's purge_marks. Only with batches.
  offset tombstones_end{0};
  offset unclassified_end{0};
  friend bool operator==(const replica_data&, const replica_data&) = default;
};
struct epoch_start {
  leader_epoch epoch;
  offset start{0};
  friend bool operator==(const epoch_start&, const epoch_start&) = default;
};
// The follower's log differs from the leader's: they agree at most up to `end` of `last_epoch`.
struct replica_diverged {
  partition_key key;
  leader_epoch epoch;
  incarnation life;
  leader_epoch last_epoch;
  offset end{0};
  offset log_start{0};     // a log that ends below it begins anew here
  bytes last_markers = {}; // then: those below the log start, as a transaction_table; empty: none
  bytes producers = {};    // likewise, as a producer_table
  // Not 0: a log that ends below it, and matches, begins anew here instead. The two tables are then those below it.
  offset local_start{0};
  timestamp evicted_time = no_timestamp; // as in replica_data
  std::vector<epoch_start> epochs = {};  // that began below the local start
  friend bool operator==(const replica_diverged&, const replica_diverged&) = default;
};
// Not led here in that epoch (yet): ask again after a moment, or when newer metadata is applied.
struct replica_refused {
  partition_key key;
  leader_epoch epoch;
  incarnation life;
  ec why = ec::not_leader;
  metadata_index index{-1}; // that the refusing node has applied
  friend bool operator==(const replica_refused&, const replica_refused&) = default;
};
// After each sync of a follower and each removal of old records, and only once its log was found to match the leader's in this
// epoch.
struct replica_progress {
  partition_key key;
  leader_epoch epoch;
  incarnation life;
  offset durable_end{0};
  offset log_start{0};        // on its disk
  int64_t round = 0;          // of the newest replica_confirm that it has heard
  offset compacted_end{0};    // of its log
  bool has_consumers = false; // it wants each new high watermark at once
  offset local_start{0};      // on its disk; 0: it has no evicted records
  friend bool operator==(const replica_progress&, const replica_progress&) = default;
};
// The leader asks whether the follower still follows it. The answer is a replica_progress.
struct replica_confirm {
  partition_key key;
  leader_epoch epoch;
  incarnation life;
  int64_t round = 0;
  friend bool operator==(const replica_confirm&, const replica_confirm&) = default;
};
using replica_message = std::variant<replica_fetch, replica_data, replica_diverged, replica_refused,
                                     replica_progress, replica_confirm>;

using message = std::variant<raft_message, ask_controller, controller_answered, replica_message,
                             leader_history, transaction_message, queue_message, ask_uploads, uploads_told>;

// The two connections in each direction, so that bulk data never delays a sign of life.
enum class lane : uint8_t { control, data };
[[nodiscard]] inline lane lane_of(const message& what) {
  const bool bulk =
      std::holds_alternative<replica_message>(what) || std::holds_alternative<transaction_message>(what)
      || std::holds_alternative<queue_message>(what) || std::holds_alternative<uploads_told>(what);
  return bulk ? lane::data : lane::control;
}

} // namespace pessoa::peer
