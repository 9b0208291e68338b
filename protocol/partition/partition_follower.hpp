// A replica that follows the leader of one epoch: copies the leader's log, and reports what it has on disk.
//
// Pure: input, now and state in; effects out, to be carried out in order. The caller owns the log and writes to it
// one job at a time, in the order of the effects.
//
// In each epoch, also under the same leader, the first fetch checks whether this log matches the leader's.
// Until the leader has answered with data, even if empty, nothing is reported: the records here may differ.
// From then on the next data comes while the last is being synced, and each sync is reported. A fetch that the leader
// keeps parked brings one answer after the other. The next fetch has a higher number, so that the rest of them is dropped.
//
// Does not: decide what is committed, or erase a record that may be. Outside the in-sync set it sets aside what it
// truncates, because the leader may come from an older disk. A member of the set that would have to lose committed records
// stops; unless the topic acknowledges before it syncs, which is to say that this may happen.
//
// It gives up no record for the bucket's sake until its own node has found the objects there: see wanted_check().
//
// Invariants: log_start <= local_start <= high_watermark; high_watermark <= durable_end <= log_end; unsynced bytes are bounded.
// docs/internals/protocols/replication.md
#pragma once

#include "protocol/partition/epoch_rules.hpp"
#include "schema/batch/record_batch.hpp"
#include "schema/records/log_tip.hpp"
#include "schema/records/peer_messages.hpp"
#include "schema/records/producer_table.hpp"
#include "schema/records/purge_marks.hpp"
#include "schema/seams/clock.hpp"

#include <algorithm>
#include <deque>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace pessoa::protocol {

struct follower_settings {
  uint32_t fetch_bytes_max = 1 << 20;
  size_t unsynced_bytes_max = 4 << 20;                // beyond it nothing more is fetched
  duration retry_min = std::chrono::milliseconds{20}; // after a refusal; doubles ...
  duration retry_max = std::chrono::seconds{1};       // ... up to this
  // The first fetch of an epoch is answered at once, or it met a leader that was just ending; the pause doubles.
  duration first_answer_max = std::chrono::milliseconds{200};
  // A fetch without any answer is lost, and sent again. Not while this replica is in sync: then silence says that nothing is
  // new, and if it says more, the leader proposes the replica out, which this node hears.
  duration silence_max = std::chrono::seconds{10};
};

// The log's state when this replica begins to follow. It is durable to its end.
struct follower_start {
  partition_key key;
  leader_epoch epoch{0};
  node_id leader;
  incarnation life; // of this node
  offset log_start{0};
  offset log_end{0};
  std::vector<epoch_begin> lineage; // of what the log holds; may be empty
  offset high_watermark{0};         // known from before; 0 after a start
  bool in_sync = false;             // as committed
  follower_settings settings;
  // The topic acknowledges before it syncs: a power cut may have taken records from the leader that were committed.
  bool syncs_later = false;
  offset committed_end{0}; // the high watermark that an earlier role or process has saved
  offset compacted_end{0};
  offset purged_end{0};  // of this log; see replica_data
  bool removed = false;  // no replica any more: it only checks that the leader has its records
  offset local_start{0}; // the records from the log start to here are in the bucket only
  doubtful_election doubt = {};
};

// -- effects ---

struct send_to_leader {
  node_id leader;
  peer::replica_message what;
};
struct write_batches { // then say synced() or write_refused()
  std::vector<bytes> batches;
  timestamp append_time;
  purge_marks purged = {}; // to be saved before they are written, unless the log has them already
  bool may_use_reserve = false;
};
struct truncate_log { // then say log_cut()
  offset to{0};
  offset committed_end{0};  // above `to`: records go that were committed
  bool set_aside = false;   // the records are saved first
  bool is_in_doubt = false; // they may have been committed, whatever `committed_end` says
};
struct evicted_part { // of the leader's log
  offset log_start{0};
  timestamp max_time = no_timestamp;
  std::vector<epoch_begin> lineage;
};
struct begin_log_at { // everything goes, and the log begins at this offset; then say log_cut()
  offset at{0};
  producer_table producers = {};            // below it, with their last markers
  std::optional<evicted_part> evicted = {}; // then `at` becomes the local start
};
struct move_log_start { // then say start_moved()
  offset to{0};
};
struct move_local_start { // then say local_start_moved()
  offset to{0};
  timestamp max_time = no_timestamp; // of the records below
};
struct complain { // log an invalid answer of the leader; it is asked again
  error why;
};
struct stop_following { // this log must not go on
  error why;
  offset lost_from{0}, committed_end{0}; // committed records that the leader lacks, if any
};
using follower_effect = std::variant<send_to_leader, write_batches, truncate_log, begin_log_at,
                                     move_log_start, move_local_start, complain, stop_following>;
using follower_effects = std::vector<follower_effect>;

// Records that a follower is to give up, because the leader has evicted them.
struct bucket_check {
  enum class cause : uint8_t { eviction, outrun, removal };
  offset from{0}, to{0};
  cause why = cause::eviction;
  timestamp max_time = no_timestamp; // of the records below `to`, for an eviction
};

class partition_follower {
public:
  explicit partition_follower(follower_start start);

  // Once, before anything else.
  follower_effects begin(instant now);

  // -- messages of the leader; those of another epoch, or to another incarnation, are ignored ---
  follower_effects hear(const peer::replica_data& data, instant now);
  follower_effects hear(const peer::replica_diverged& diverged, instant now);
  follower_effects hear(const peer::replica_refused& refused, instant now);
  follower_effects hear(const peer::replica_confirm& confirm, instant now);
  // Earlier requests may be lost.
  follower_effects ask_again(instant now);
  // This node knows newer metadata about the partition, and the leader may as well: what it refused before is asked again.
  // `in_sync`: whether the replica is, as committed.
  follower_effects learn(bool in_sync, instant now);
  // Whether consumers read from this replica, which the leader is told.
  follower_effects note_consumers(bool present);
  // The node is about to stop. From now on the leader is asked to send each high watermark at once, as for consumers.
  follower_effects prepare_stop();
  // This node's disk fills up. The leader is told with a new fetch, as soon as one may be sent.
  follower_effects ask_for_room(instant now);

  // -- the log ---
  follower_effects synced(offset durable_end, instant now);
  // Batches from `log_end` on were not written and will not be (disk full).
  follower_effects write_refused(offset log_end, std::vector<epoch_begin> lineage, instant now);
  follower_effects log_cut(offset log_start, offset log_end, std::vector<epoch_begin> lineage, instant now,
                           offset local_start = offset{0});
  // The log begins there, on its disk: as move_log_start said, or where it did before, if it could not (disk full).
  follower_effects start_moved(offset log_start);
  // The same for move_local_start.
  follower_effects local_start_moved(offset local_start);
  // Tries again, after a pause, to move both starts as far as the leader said.
  follower_effects look_after();
  // The log is compacted up to there.
  follower_effects compacted(offset end);

  // -- the bucket ---
  // Look after each other call. The follower keeps these records until it hears bucket_has().
  [[nodiscard]] std::optional<bucket_check> wanted_check() const;
  // This node has just found the objects of a check that was wanted, now or earlier.
  follower_effects bucket_has(const bucket_check& checked);

  // -- time ---
  follower_effects tick(instant now);
  [[nodiscard]] std::optional<instant> next_deadline() const;

  // -- facts ---
  [[nodiscard]] leader_epoch epoch() const { return start_.epoch; }
  [[nodiscard]] node_id leader() const { return start_.leader; }
  [[nodiscard]] offset log_start() const { return log_start_; }
  [[nodiscard]] offset local_start() const { return std::max(local_start_, log_start_); }
  [[nodiscard]] offset log_end() const { return log_end_; } // handed to the log, durable or not
  [[nodiscard]] offset durable_end() const { return durable_end_; }
  // As far as this log holds it on disk.
  [[nodiscard]] offset high_watermark() const { return high_watermark_; }
  // As the leader said last; no_offset before that.
  [[nodiscard]] offset leader_high_watermark() const { return told_; }
  // Every replica has compacted what lies below, as the leader said last.
  [[nodiscard]] offset cleaned_by_all() const { return cleaned_by_all_; }
  // The leader's last stable offset, as far as this log is committed.
  [[nodiscard]] offset last_stable() const { return std::min(leader_stable_, high_watermark_); }
  // The same for consumers: a backup does not hold it back. no_offset until a leader of this release has said it.
  [[nodiscard]] offset consumer_stable() const { return std::min(consumer_stable_, high_watermark_); }
  // Whether this log may be read by consumers, as far as replication is concerned.
  [[nodiscard]] bool may_serve() const {
    return matched_ && start_.in_sync && !cutting_ && !stopped_ && consumer_stable_ != no_offset;
  }
  [[nodiscard]] bool matched() const { return matched_; } // this log is a part of the leader's
  [[nodiscard]] bool removed() const { return start_.removed; }
  [[nodiscard]] std::optional<std::string> check_invariants() const;

private:
  [[nodiscard]] bool means_this(leader_epoch epoch, incarnation life) const {
    return !stopped_ && epoch == start_.epoch && life == start_.life;
  }
  // A fetch lies at the leader, who has nothing to say.
  [[nodiscard]] bool is_content() const { return asked_ && matched_ && start_.in_sync; }
  [[nodiscard]] leader_epoch last_epoch() const {
    return lineage_.empty() ? no_epoch : lineage_.back().epoch;
  }
  // Where this log's records of `epoch` and older ones end.
  [[nodiscard]] offset end_up_to(leader_epoch epoch) const;
  void ask(follower_effects& out, instant now);
  void report(follower_effects& out) const;
  void abandon_fetch();
  void retry_later(instant now);
  void learn_high_watermark();
  void follow_start(follower_effects& out);
  // Whether the leader's log has all records that are here, or has removed them.
  [[nodiscard]] bool is_covered(const peer::replica_diverged& diverged) const;
  // Its records that only the bucket has besides, if the leader has these two starts.
  [[nodiscard]] std::optional<bucket_check> records_below(offset log_start, offset local_start,
                                                          bucket_check::cause why) const;
  follower_effects note_outrun(const peer::replica_diverged& diverged, instant now);
  follower_effects begin_anew(const peer::replica_diverged& diverged);
  follower_effects stop(const std::string& why, offset lost_from = offset{0},
                        offset committed_end = offset{0});

  follower_start start_;
  offset log_start_{0}; // or where it will soon be
  offset log_end_{0}, durable_end_{0}, high_watermark_{0};
  offset durable_start_{0};
  offset local_start_{0}; // or where it will soon be; the log start may have passed it
  offset durable_local_start_{0};
  std::vector<epoch_begin> lineage_;
  offset told_ = no_offset; // the leader's high watermark as it said last
  offset leader_start_{0};  // where all logs are to begin, likewise
  offset leader_local_start_{0};
  timestamp evicted_time_ = no_timestamp;        // of the records below that
  bool eviction_refused_ = false;                // by a full disk; it waits for look_after()
  std::optional<peer::replica_diverged> outrun_; // the log begins anew like this after the check
  std::optional<bucket_check> removal_check_;    // a removed replica may go after it
  offset cleaned_by_all_{0};
  offset leader_stable_{0};
  offset consumer_stable_ = no_offset;
  int64_t fetch_number_ = 1;
  bool pipelined_ = false; // the leader keeps the fetch of that number parked
  bool has_consumers_ = false;
  bool stops_soon_ = false;
  bool wants_room_ = false; // the next fetch says so
  offset begun_at_{0};      // the leader's start, when this log had to begin anew
  int64_t round_ = 0;       // of the newest replica_confirm
  bool matched_ = false;
  bool cutting_ = false; // the log is being cut, and nothing is asked until it is
  bool stopped_ = false;
  std::optional<instant> asked_; // a fetch is on its way, since then
  std::optional<instant> retry_; // ask then
  duration retry_delay_{};
  duration patience_{}; // with a fetch that has no answer
  struct unsynced {
    offset end;
    size_t bytes;
  };
  std::deque<unsynced> unsynced_;
  size_t unsynced_bytes_ = 0;
};

} // namespace pessoa::protocol
