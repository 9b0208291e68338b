// The leader's view of one partition in one leadership epoch: assigns offsets, removes duplicates, decides
// the high watermark, parks fetches and produce answers until they are due.
//
// Pure: no clock, file, thread or actor. Input, now and state in; effects out. The caller carries out the
// effects in their order. Effects that need durable records come only after committed() has reported them.
//
// Does not: read or check the bytes of a batch (schema's validate_batch does, before), write (the commit
// service does), follow (partition_follower does), say which replicas count (in_sync_set does).
//
// Invariants (check_invariants): log_start <= wanted_start <= high_watermark <= log_end; local_start <= high_watermark;
// both starts and high_watermark never move back within the epoch, log_end only by refused(); every append that was
// acknowledged to acks=all lies below the high watermark, to acks=1 below the durable end; uncommitted batches fill the
// range between high watermark and log end; no parked fetch is due; waiting requests are bounded by `parked_fetches_max`
// and `waiting_bytes_max`.
//
// How a request goes through it, and the differences from Kafka: docs/internals/protocols/partition.md; messages
// between replicas: docs/internals/protocols/replication.md.
//
// Sources: KIP-98 (idempotence); KIP-74, KIP-227 (fetches).
#pragma once

#include "protocol/partition/appended_bytes.hpp"
#include "protocol/partition/epoch_rules.hpp"
#include "protocol/partition/follower_fetches.hpp"
#include "protocol/partition/in_sync_set.hpp"
#include "protocol/partition/parked_fetches.hpp"
#include "protocol/partition/producer_rules.hpp"
#include "protocol/partition/requests.hpp"
#include "protocol/partition/waiting_produces.hpp"
#include "protocol/transaction/participant.hpp"
#include "schema/batch/record_batch.hpp"
#include "schema/records/index_requests.hpp"
#include "schema/records/producer_table.hpp"
#include "schema/seams/clock.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace pessoa::protocol {

struct leader_settings {
  topic_config config;
  size_t waiting_bytes_max =
      64u << 20; // decided, not yet committed; beyond it produce is refused as overloaded
  size_t parked_fetches_max = 10'000; // beyond it a fetch is answered at once, with what there is
  size_t producers_max = 10'000;      // exceeded by an eighth between two expiries, and by recent producers
  size_t recent_producers_max = 100'000;
  duration producer_expiry = std::chrono::hours{24};
  duration replica_lag_max =
      std::chrono::seconds{10};        // a follower that is behind for longer leaves the in-sync set
  size_t follower_bytes_max = 1 << 20; // of one answer to a follower
  duration round_trip{0};              // between two sites
};

// The log's state when it is lent to the epoch. It is durable to its end.
struct leader_start {
  partition_key key;
  leader_epoch epoch{0};
  offset log_start{0};
  offset log_end{0};
  producer_table producers;
  leader_settings settings;
  // -- of a partition with several replicas ---
  node_id self{-1};
  std::vector<epoch_begin> lineage{}; // of what the log holds
  offset high_watermark{0};           // that this replica knew as a follower; 0 after a start
  committed_partition committed{};
  instant now{};
  offset local_start{0}; // the records from the log start to here are in the bucket only
  // Until something waits for them, the followers have this much longer for their first fetch.
  duration follower_delay{0};
};

// -- inputs ---

struct produce_input {
  request_id id = 0;
  batch_facts facts; // of validate_batch
  acks level = acks::all;
  instant deadline; // answered timed_out (it may still happen) when not acknowledged by then
  std::optional<leader_epoch> known_epoch; // of the client's metadata; checked when given
  bool restored = false;       // from a backup: it belongs at its own base offset, and may lack records
  bool adds_partition = false; // as in transactional_write
  int64_t granted = 0;         // likewise; the leader sets it
  // The batch before it came over the same connection and is not acknowledged, so this one cannot be the first.
  bool follows_unacknowledged = false;
  uint64_t connection =
      0; // rises with each connection of Kafka's protocol that the node accepts; 0: another protocol
  peer::write_origin origin = {}; // of a transactional batch
  bool dead_letters = false;      // of a queue: the topic's limits on size and time do not apply
  std::optional<error> refusal =
      {}; // for the sake of the index or the owner; a duplicate is answered all the same
};

struct fetch_input {
  request_id id = 0;
  offset from{0};
  size_t bytes_min = 1;
  size_t bytes_max = 1 << 20;
  instant deadline; // answered with what there is by then
  std::optional<leader_epoch> known_epoch;
  leader_epoch epoch_before = no_epoch; // of the record before `from`, as far as the client knows
  bool committed = false;               // reads below the last stable offset only
  std::vector<node_id> nearby = {};     // other replicas that the client should rather read from
};

// -- effects, to be carried out in order ---

struct append_batch { // stamp the request's batch and hand it to the commit service
  request_id id = 0;
  offset base{0};
  leader_epoch epoch{0};
  timestamp now;                                // the frame's append time
  bool stamp_append_time = false;               // topic uses LogAppendTime
  std::optional<timestamp> stamp_max_timestamp; // the header's was wrong
};

struct append_marker { // hand the batch to the commit service
  bytes batch;
  timestamp now;
  std::optional<producer_id> unknown = {}; // its coordinator has lost the transaction that this aborts
};

struct produced {
  offset base{0}; // no_offset with acks::none: nothing is promised about where, or whether
  timestamp append_time = no_timestamp; // -1 with CreateTime
  offset log_start{0};
  bool duplicate = false; // it was there already, at this offset
  // A conditional append was refused, and `base` is the key's newest record. `for_good`: no earlier attempt was or can be stored.
  enum class conflict_kind : uint8_t { none, for_now, for_good } conflict = conflict_kind::none;
  friend bool operator==(const produced&, const produced&) = default;
};

struct answer_produce {
  request_id id = 0;
  result<produced> outcome;
};

struct read_log { // read [from, limit) and answer the fetch with it
  request_id id = 0;
  offset from{0};
  offset limit{0};
  size_t bytes_max = 0;
  offset high_watermark{0};
  offset log_start{0};
  offset last_stable = no_offset;
};

struct read_evicted { // the fetch begins below the local start: answer it from the bucket
  request_id id = 0;
  offset high_watermark{0};
  offset log_start{0};
  offset last_stable{0};
};

struct fetch_nothing {
  offset high_watermark{0};
  offset log_start{0};
  node_id read_replica{-1};       // not -1: the client is to fetch from this follower
  offset last_stable = no_offset; // from a follower
  // From a follower: all that this fetch may read, and that was acknowledged before it, lies below this.
  offset end_max = no_offset;
  friend bool operator==(const fetch_nothing&, const fetch_nothing&) = default;
};

struct answer_fetch { // without data: nothing yet, or an error
  request_id id = 0;
  result<fetch_nothing> outcome;
};

struct tell_offsets { // the answer to await_offsets
  request_id id = 0;
  result<void> outcome;
};

// Read [fetch.from, limit) and send it to the follower; then say follower_read().
struct read_for_follower {
  node_id to;
  peer::replica_fetch fetch;
  offset limit{0};
  size_t bytes_max = 0;
  offset high_watermark{0};
  offset log_start{0};
  offset cleaned_by_all{0};
  offset last_stable = no_offset;
  bool may_use_reserve = false;          // as in peer::replica_data
  bool stays_parked = false;             // likewise
  offset consumer_stable = no_offset;    // likewise
  offset local_start{0};                 // likewise
  timestamp evicted_time = no_timestamp; // likewise; the caller takes it from the log
};

struct tell_follower {
  node_id to;
  peer::replica_message what;
  bool begins_anew = false; // at the local start, so it needs the producers and last markers below that
};

struct propose_in_sync { // ask the controller; then say proposal_answered()
  change_in_sync_request request;
};

struct query_epoch { // ask the controller; then say epoch_query_answered()
  change_in_sync_request request;
  int64_t round = 0;
};

using effect = std::variant<append_batch, answer_produce, read_log, answer_fetch, tell_offsets,
                            read_for_follower, tell_follower, propose_in_sync, append_marker,
                            peer::transaction_message, read_evicted, query_epoch>;
using effects = std::vector<effect>;

// The committed part of a log at one moment.
struct partition_cut {
  offset start{0}; // after the deletions that are under way
  offset end{0};
  std::vector<aborted_range> open = {}; // the transactions without a marker below `end`, as if aborted there
};

class partition_leader {
public:
  explicit partition_leader(leader_start start);

  // -- clients ---
  // Decides about one batch. Exactly one answer_produce follows for `id`, now or later (with acks::none at
  // once, before the append_batch). A repetition of a batch that is not committed yet waits for it; of a
  // committed one is answered at once, with what was answered first. Errors: not_leader, fenced_leader_epoch,
  // unknown_leader_epoch, those of check_append and admit (producer_rules.hpp), overloaded, timed_out (it may
  // still happen), those of refused() and failed(). All but timed_out and unknown_result mean that nothing
  // was appended.
  effects produce(const produce_input& input, instant now, timestamp wall);
  // Exactly one read_log, read_evicted or answer_fetch follows for `id`, unless it is forgotten before. Data is read when
  // `bytes_min` of it lie between the batch of `from` and the high watermark, or the deadline comes;
  // `bytes_min` above `bytes_max` counts as `bytes_max`. If one of `nearby` can serve it, it is named at once. Errors: not_leader, fenced_leader_epoch,
  // unknown_leader_epoch, offset_out_of_range (below the log start, above the log end).
  effects fetch(const fetch_input& input, instant now);
  // Exactly one tell_offsets follows for `id`: ok as soon as this leader serves() and the followers or the
  // controller have confirmed its epoch anew, else leader_not_available at the deadline, or not_leader.
  effects await_offsets(request_id id, instant deadline, instant now);
  // The client of a parked fetch has gone. No effect follows for it any more. No-op when it is not parked.
  void forget_fetch(request_id id);
  // The topic's restore has finished, or its mirror was promoted: restored batches are refused with denied from now on.
  // So they are once a producer's batch was appended.
  void end_restore() { takes_restored_ = false; }

  // -- transactions: a first batch is held until its coordinator has granted it. Errors of produce() also: producer_fenced,
  //    unknown_producer, transaction_aborted, invalid_transaction_state ---
  effects receive(const peer::transaction_message& message, instant now, timestamp wall);
  effects coordinators_changed(instant now);

  // -- the log ---
  // Everything below `end` is in this log, and refused() will not take it back. The followers get it now, so that they sync
  // while this node does. If this node loses it, its epoch ends. An older end than was told before changes nothing.
  effects written(offset end, instant now);
  // Everything below `durable_end` is on disk here. An older end than was told before changes nothing.
  effects committed(offset durable_end, instant now = {});
  // Nothing at or above `log_end` was written (disk full, or refused before the first byte): what was decided
  // there is answered with `why` (definite), offsets go back to `log_end`, producers to what the log holds.
  // Batches decided after the refused ones go with them: the caller hands none of them to the log any more.
  // The refused sequences may come again, and until they do what follows them is refused with the same code
  // (retriable) instead of out_of_order_sequence. Requires: written end <= log_end <= log_end(), at the
  // end of a batch; `producers` knows nothing above it.
  effects refused(const error& why, offset log_end, producer_table producers);
  // The log failed: what was decided and not committed is answered unknown_result, and every later produce
  // with `why`. Fetches below the high watermark are still read.
  effects failed(const error& why);
  // Records below this offset are to go (retention, DeleteRecords). The followers remove them first, so that no later leader
  // shows again what consumers were told is gone. This log follows when removable() says so. Requires: start <= last_stable().
  effects remove_before(offset start, instant now);
  // This log has moved its start. Parked fetches below it are answered offset_out_of_range. Requires: log_start <=
  // high_watermark(). An older start than was told before changes nothing.
  effects start_moved(offset log_start);
  // This log has evicted the records below this offset, and the followers are to do so too. Requires: local_start <=
  // high_watermark(). An older one than was told before changes nothing.
  effects local_start_moved(offset local_start, instant now);
  // This log is compacted up to there.
  void compacted(offset end) { compacted_end_ = end; }

  // -- the other replicas ---
  // A follower fetches. A read_for_follower or tell_follower follows, unless it asks again before; more of them, if the
  // fetch has a window.
  // A follower whose log differs from this one is told so and gets no data.
  effects follower_asks(node_id follower, const peer::replica_fetch& fetch, instant now);
  // True once after a follower has asked for room on its disk.
  bool take_room_request() { return std::exchange(room_requested_, false); }
  // The read for this follower is over. `sent` is nullopt if it has failed.
  effects follower_read(node_id follower, const std::optional<sent_batches>& sent, instant now);
  // A follower has records on disk.
  effects follower_reports(node_id follower, const peer::replica_progress& progress, instant now);
  // Newer state from the controller about the partition, or the incarnations of its replicas.
  effects learn(const committed_partition& committed, instant now);
  // This node's links have changed. Unreachable members are proposed out of the in-sync set; if too few would be
  // left and `may_hand_over`, another member is proposed as the leader. See also cut_off().
  effects links_changed(const reachability& links, bool may_hand_over, instant now);
  // The controller's answer to a proposal, with the committed record if there is one. The proposal counts,
  // and is repeated, until a higher partition epoch is known.
  effects proposal_answered(const std::optional<partition_changed>& committed, instant now);
  // The controller's answer to a query_epoch; nullopt if it has failed.
  effects epoch_query_answered(int64_t round, const std::optional<partition_changed>& committed, instant now);

  // -- time ---
  [[nodiscard]] bool is_hand_over_due(instant now) const {
    return hand_over_deadline().value_or(instant::max()) <= now;
  }
  // The disk finishes the writes of other logs, which were first. Another replica would not be faster.
  void disk_is_working(instant now) { disk_waits_since_ = now; }
  effects tick(instant now, timestamp wall);
  // When tick() must run next, if anything waits.
  [[nodiscard]] std::optional<instant> next_deadline() const;

  // -- the end of the epoch ---
  // Answers all waiting requests: fetches with not_leader; produce requests that were decided with
  // unknown_result. Later requests are answered not_leader.
  effects end();

  void apply(const leader_settings& settings);

  // -- facts ---
  // Is this the epoch the client means, and does it last? Errors: not_leader, fenced_leader_epoch,
  // unknown_leader_epoch.
  [[nodiscard]] result<void> check_epoch(const std::optional<leader_epoch>& known) const;
  [[nodiscard]] const std::optional<error>& failure() const {
    return failure_;
  } // of the log, as failed() was told
  [[nodiscard]] const partition_key& key() const { return key_; }
  [[nodiscard]] leader_epoch epoch() const { return epoch_; }
  [[nodiscard]] offset begin() const { return begin_; } // where the epoch began to append
  [[nodiscard]] offset log_start() const { return log_start_; }
  // The log start, once the removals that are under way have ended.
  [[nodiscard]] offset wanted_start() const { return wanted_start_; }
  [[nodiscard]] offset local_start() const { return std::max(local_start_, log_start_); }
  // Every other member of the in-sync set has removed what is to go below this offset. 0 while the set is too small.
  [[nodiscard]] offset removable() const;
  [[nodiscard]] offset log_end() const { return log_end_; } // decided, durable or not
  [[nodiscard]] offset high_watermark() const { return high_watermark_; }
  [[nodiscard]] uint64_t committed_bytes() const { return committed_position_; } // in this epoch
  // The first offset of the oldest transaction without a committed marker; from the local start to the high watermark.
  [[nodiscard]] offset last_stable() const;
  // Requires: serves().
  [[nodiscard]] undecided_transactions undecided() const;
  [[nodiscard]] const transaction_table& transactions() const { return producers_.transactions(); }
  [[nodiscard]] const producer_table& producers() const { return producers_; }
  [[nodiscard]] offset durable_end() const { return durable_end_; } // here
  // Committed, and compacted on every replica: tombstones below it may go. 0 while a replica has evicted records.
  [[nodiscard]] offset cleaned_by_all() const;
  // Followers may compact below it. Like cleaned_by_all(), it is 0 during a backup's hold, which a follower may not know of yet.
  [[nodiscard]] offset compactable_end() const;
  // Whether DeleteRecords may pass this offset to remove_before() now.
  [[nodiscard]] bool may_delete_before(offset start) const;
  // Requires: serves().
  [[nodiscard]] partition_cut cut() const;
  // Whether consumers may be told offsets and records: only once the high watermark has reached the beginning
  // of the epoch. Otherwise it could go back for consumers of an earlier leader.
  [[nodiscard]] bool serves() const { return high_watermark_ >= begin_; }
  // A successor was asked for, and may have told a higher high watermark by now.
  [[nodiscard]] bool hands_over() const { return hands_over_ && in_sync_.outstanding(); }
  // Of the hand-over: it is for unreachable replicas, not for this node's disk.
  [[nodiscard]] bool hands_over_for_links() const { return hands_over() && hands_over_for_links_; }
  // This node has no controller and cannot commit, so another may lead by now. Batches are refused with not_leader,
  // and those that wait are answered unknown_result. Committed records are still read.
  [[nodiscard]] bool cut_off() const;
  [[nodiscard]] const in_sync_set& in_sync() const { return in_sync_; }
  // Error: not_enough_replicas, for what every member of the set has to do.
  [[nodiscard]] result<void> check_in_sync() const;
  [[nodiscard]] size_t waiting_offsets() const { return waiting_offsets_.size(); }
  [[nodiscard]] size_t waiting_bytes() const { return waiting_.bytes(); } // decided, not committed
  [[nodiscard]] size_t waiting_produces() const {
    return waiting_.unanswered() + held_.size();
  } // requests still to be answered
  [[nodiscard]] size_t parked_fetches() const { return parked_.size(); }
  [[nodiscard]] size_t known_producers() const { return producers_.size(); }

  // The first broken invariant in words; nullopt when all hold. Called after every step in the simulator.
  [[nodiscard]] std::optional<std::string> check_invariants() const;

private:
  struct held_batch {
    produce_input input;
    instant deadline;  // of the wait for its grant
    std::string owner; // of the topic, when the grant was asked for
  };

  effects decide(const produce_input& input, instant grant_deadline, timestamp wall);
  // Errors: invalid_producer_epoch, invalid_transaction_state.
  [[nodiscard]] result<void> check_transaction(const produce_input& input);
  // Error: disconnected, for a request that the producer has given up.
  [[nodiscard]] result<void> check_connection(const produce_input& input) const;
  // Error: disk_full.
  [[nodiscard]] result<void> check_disks() const;
  // nullopt: the batch needs no grant, or has one.
  std::optional<effects> hold_for_grant(const produce_input& input, instant grant_deadline);
  void carry_out(effects& out, const participant::steps& steps, leader_epoch coordinator_epoch,
                 timestamp wall);
  void write_marker(effects& out, const transaction_marker& marker, leader_epoch coordinator_epoch,
                    timestamp wall);
  void refuse_held(effects& out, const error& why);
  // Acknowledges committed markers, and passes the participant's messages on.
  void tell_coordinators(effects& out);
  void wake(effects& out, parked_fetch fetch);
  [[nodiscard]] std::optional<node_id> read_replica(const fetch_input& input) const;
  effects append(const produce_input& input, timestamp wall);
  effects restore(const produce_input& input, timestamp wall);
  effects repeat(const produce_input& input, const producer_batch& original);
  [[nodiscard]] result<void> check_not_cut_off() const;
  // Answers the requests that wait for a commit that cannot come.
  void release_if_cut_off(effects& out);
  [[nodiscard]] result<void> check_room(size_t bytes) const;
  // The end up to which the whole in-sync set has everything on disk.
  [[nodiscard]] offset in_sync_durable_end() const;
  // Moves the high watermark there and answers what that makes due.
  void advance(effects& out);
  void answer(effects& out, const waiting_produce& item);
  void read_or_nothing(effects& out, const parked_fetch& fetch) const;
  // Answers the requests for offsets that are confirmed, and asks the followers about the others.
  void confirm_epoch(effects& out);
  void ask_to_confirm(effects& out, node_id follower) const;
  void ask_controller_to_confirm(effects& out);
  // Something waits for the followers: ends their delay, and tells the nodes of those that are silent.
  void summon_followers(effects& out);
  // Answers followers that are due, and proposes what the in-sync set should be.
  void feed(effects& out);
  void consider(effects& out);
  // When this node's disk has stood still for too long; nullopt while nothing waits for it, or no other
  // replica could lead.
  [[nodiscard]] std::optional<instant> hand_over_deadline() const;
  void refuse_follower(effects& out, node_id to, const peer::replica_fetch& fetch, ec why) const;
  // Where the logs part, if the follower's is no prefix of this one, or ends below `start`.
  [[nodiscard]] std::optional<peer::replica_diverged> divergence(const peer::replica_fetch& fetch,
                                                                 offset start) const;
  // As in peer::replica_data.
  [[nodiscard]] offset local_start_to_tell() const {
    return local_start_ > wanted_start_ ? local_start_ : offset{0};
  }
  void answer_removed(effects& out, node_id to, const peer::replica_fetch& fetch) const;
  [[nodiscard]] error out_of_range(offset from) const;
  [[nodiscard]] error not_serving() const;
  void expire_producers(instant now, timestamp wall);
  // How far the table may grow beyond its bound between two passes, so that the passes cost little per batch.
  [[nodiscard]] size_t producers_with_slack() const {
    return settings_.producers_max + settings_.producers_max / 8 + 1;
  }
  // With so many recent producers, new ones have to wait.
  [[nodiscard]] size_t producers_limit() const {
    return std::max(producers_with_slack(), settings_.recent_producers_max);
  }
  [[nodiscard]] result<void> check_room_for_producer(const batch_header& header) const;

  partition_key key_;
  leader_epoch epoch_;
  offset begin_{0};
  offset log_start_{0};
  offset wanted_start_{0}; // that the followers are told: this log's own, or a later one
  offset local_start_{0};  // the log start may have passed it
  offset log_end_{0};
  offset high_watermark_{0};
  offset written_end_{0};      // here; at least the durable end
  offset durable_end_{0};      // here
  offset compacted_end_{0};    // likewise
  instant disk_waits_since_{}; // the last commit, or the first append after it
  bool hands_over_ = false;    // the newest proposal asks for another leader
  bool hands_over_for_links_ = false;
  producer_table producers_;
  leader_settings settings_;
  std::optional<error> failure_;
  bool ended_ = false;
  bool takes_restored_ = true;
  bool room_requested_ = false;
  bool followers_may_be_late_ = false;
  std::vector<epoch_begin> lineage_; // ends with this epoch
  in_sync_set in_sync_;
  follower_fetches followers_;
  struct offsets_request {
    instant deadline;
    int64_t round = 0; // the first that begins after the request
  };
  std::map<request_id, offsets_request> waiting_offsets_;
  int64_t round_ = 0;           // the newest that the followers were asked to confirm
  instant repeat_round_{};      // a link that breaks loses messages
  bool asking_ = false;         // the controller has not answered the outstanding proposal
  bool querying_epoch_ = false; // likewise, a query_epoch
  bool may_query_epoch_ = true; // false after a failed one, until the round is repeated
  std::optional<instant> ask_again_;

  appended_bytes appended_;
  uint64_t committed_position_ = 0; // of the high watermark, in bytes appended in this epoch
  protocol::waiting_produces waiting_;
  protocol::parked_fetches parked_;
  refused_sequences refused_;
  participant participant_;
  std::map<request_id, held_batch> held_;
  size_t held_bytes_ = 0;
  std::map<producer_id, uint64_t> connections_; // the newest of each open transaction of the old protocol
  std::optional<std::pair<instant, error>> markers_only_; // until then, because this disk has refused one
  struct closing_transaction {
    producer_id producer;
    offset marker; // not committed yet
  };
  std::map<offset, closing_transaction> closing_; // by first offset
  offset acknowledged_end_{0};                    // the highest end that was acknowledged
  // Batches that were admitted under a higher bound may exceed the present one for a while.
  size_t waiting_bytes_allowed_ = 0;
  size_t parked_fetches_allowed_ = 0;
  std::optional<instant> next_expiry_;
  instant next_eviction_{};               // of finished transactions and of producers
  size_t producers_kept_ = 0;             // by the last expiry
  std::optional<instant> producers_used_; // in this epoch, or when it was first looked at
  instant now_{};                         // as last heard
};

} // namespace pessoa::protocol
