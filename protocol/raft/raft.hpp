// One node's part in the consensus on the metadata log: votes, leads, follows or observes.
//
// Pure: no clock, file, thread or actor. A message, a moment or a proposal and the state in; effects out. The
// caller sends the messages, does the writes, and reports when they are done. The rule of durability is kept
// here: a vote or an answer that depends on a write becomes an effect only after persisted().
//
// A term is the leader epoch that the log's batches carry, an entry is a batch, a position is a record's offset.
//
// Does not: interpret entries (except for the voters that they name), build batches, or detect failures of
// nodes (peer_changed() and messages report them).
//
// Invariants (check_invariants): one leader per term; what is committed is never cut; what is told as committed is on disk here.
//
// Sources: Ongaro, "Consensus: Bridging Theory and Practice" (sections are cited by number); docs/internals/protocols/raft.md says where
// this differs from it.
#pragma once

#include "protocol/raft/quorum.hpp"
#include "protocol/raft/raft_log.hpp"
#include "schema/records/peer_messages.hpp"
#include "schema/seams/clock.hpp"
#include "schema/seams/random.hpp"

#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace pessoa::protocol {

template <class Tag, class Rep>
std::string in_words(strong<Tag, Rep> id) {
  return std::to_string(id.value());
}

struct raft_settings {
  // Of a leader that has nothing to say. Links report a dead leader at once, so this can be rare: heartbeats are most of
  // the cost of an idle cluster.
  duration heartbeat = std::chrono::milliseconds{300};
  duration ask_again = std::chrono::milliseconds{50}; // whether one would be elected
  // A follower that hears nothing for a random time between these stands for election; a leader that hears no majority for
  // the longer one steps down.
  duration election_min = std::chrono::milliseconds{650};
  duration election_max = std::chrono::milliseconds{950};
  // The part of both that is for a busy leader. A hand-over and the first failed elections do not wait for it.
  duration election_slack{};
  size_t append_bytes_max = 1 << 20; // of entries in one message, beside a larger single one
  // A leader hands over when its disk stands still for this long behind the majority.
  duration disk_lag_max = std::chrono::seconds{3};
  size_t snapshot_part_bytes =
      256 << 10; // one is under way to a node at a time, so that heartbeats wait little
  duration refused_write_pause = std::chrono::milliseconds{500};
  // A node that has known no leader since its start needs the pre-vote of every voter for this long. Its log may be from a
  // backup, and the newest one has to win when nodes start together.
  duration first_election_wait = std::chrono::seconds{5};
};

// The state that must survive a crash, beside the log.
struct raft_vote {
  leader_epoch term = no_epoch;
  std::optional<voter> given; // in that term
  friend bool operator==(const raft_vote&, const raft_vote&) = default;
};

struct raft_start {
  voter self;
  voters_changed first_voters; // in force while the log names none
  raft_vote vote;              // as last synced
  raft_snapshot snapshot;      // the newest on disk, if there is one
  // As on disk, synced: from the end of the snapshot.
  std::vector<raft_entry> log;
  uint64_t seed = 0; // of the election timeouts
  raft_settings settings;
  // Reads the voters that a batch names. Pure.
  std::function<std::optional<voters_changed>(byte_view batch)> voters_in;
  // Checks a snapshot that has arrived, every byte of it. Pure.
  std::function<result<raft_snapshot>(bytes data)> read_snapshot;
  // The node has lost its log. Until recovered() it neither votes nor counts toward a majority: it would break the promises
  // that it made with the old log.
  bool recovering = false;
};

// To be carried out in this order, each step synced before the next; then comes persisted() or refused().
struct raft_write {
  std::optional<raft_vote> vote;
  std::optional<raft_snapshot> install; // and the log begins anew at its end
  std::optional<offset> truncate;       // the log, to this end
  std::optional<offset> forget;         // what the log has below this: snapshots on disk replace it
  std::vector<raft_entry> append;
};

struct raft_effects {
  struct message {
    node_id to;
    peer::raft_message what;
  };
  std::optional<raft_write> write;        // at most one is under way
  std::vector<message> send;              // may go at once
  std::optional<raft_snapshot> installed; // replaces all that was told as committed before; on disk here
  std::vector<raft_entry> committed;      // newly, in order; on disk here
  bool elected = false;             // leads from now on: the caller proposes the term's first entry, at once
  bool withdrawn = false;           // the uncommitted proposal was undone
  std::vector<std::string> story;   // for the node's log
  std::optional<std::string> fatal; // the leader contradicts what is committed here: the node must end
};

class raft {
public:
  enum class role : uint8_t {
    follower,
    asking,
    candidate,
    leader
  }; // asking: whether it would be elected (pre-vote)

  raft(raft_start start, instant now);

  // Once, before everything else. A node that is a majority alone stands at once.
  raft_effects begin(instant now);
  raft_effects step(node_id from, const peer::raft_message& what, instant now);
  raft_effects tick(instant now);
  // From the next deadline on. `slack` is added to both.
  void set_election_timeouts(duration shortest, duration longest, duration slack) {
    settings_.election_min = shortest + slack;
    settings_.election_max = longest + slack;
    settings_.election_slack = slack;
  }
  // When tick() must run next, if anything waits.
  [[nodiscard]] std::optional<instant> next_deadline() const;

  // The write that was last given out is done: everything in it is on disk.
  raft_effects persisted(instant now);
  // Its vote and truncation are on disk, and nothing of its entries: the disk is full. They are tried again after a pause; or
  // withdrawn, if no other node has heard of them.
  raft_effects refused(instant now);

  // The link to a node is there (again), or the node is down.
  raft_effects peer_changed(node_id node, const directory_id& directory, bool up, instant now);
  // This node holds an entry that a majority committed without it after its start.
  raft_effects recovered(instant now);

  // A snapshot of state that was told as committed is on disk. The log below the one before it goes.
  raft_effects snapshot_taken(raft_snapshot taken);

  // Requires: may_propose(), `batch` stamped with log_end() and term(); for one that names voters, may_change_voters().
  raft_effects propose(const bytes& batch, instant now);
  // Transfers leadership to the voter with the longest log. Nothing is proposed until that is done or has
  // failed. No-op when no other node could lead (3.10), those of `excluded` aside.
  raft_effects hand_over(instant now, const std::set<node_id>& excluded = {});
  // Asks a majority to confirm that this node still leads. Once confirmed() reaches the returned number,
  // committed state that was read before the call was the newest (6.4).
  std::pair<uint64_t, raft_effects> ask_confirmation(instant now);
  [[nodiscard]] uint64_t confirmed() const;

  // -- facts ---
  [[nodiscard]] role now_is() const { return role_; }
  [[nodiscard]] bool is_recovering() const { return recovering_; }
  [[nodiscard]] bool leads() const { return role_ == role::leader; }
  [[nodiscard]] std::optional<node_id> leader() const { return leader_; }
  [[nodiscard]] leader_epoch term() const { return vote_.term; }
  [[nodiscard]] offset log_end() const { return log_.end(); }
  [[nodiscard]] offset committed_end() const { return committed_; } // as known here
  [[nodiscard]] offset durable_end() const { return durable_end_; } // here
  [[nodiscard]] const voters_changed& voters() const { return log_.voters(); }
  [[nodiscard]] const raft_log& log() const { return log_; }
  [[nodiscard]] const raft_snapshot& snapshot() const { return snapshot_; } // the newest on disk
  [[nodiscard]] bool may_propose() const { return leads() && !heir_; }
  [[nodiscard]] bool hands_over() const { return heir_.has_value(); }
  // An entry of the own term is committed, so that committed state is the newest; and with it every earlier entry (failures C1, C2).
  [[nodiscard]] bool is_settled() const { return leads() && log_.term_before(committed_) == term(); }
  [[nodiscard]] bool may_change_voters() const {
    return may_propose() && is_settled() && log_.voters_end() <= committed_;
  }
  // While leading: what a node is known to have on disk; nothing of a node without link.
  [[nodiscard]] std::optional<offset> known_end(node_id node) const;

  [[nodiscard]] std::optional<std::string> check_invariants() const;

private:
  struct peer_state {
    directory_id directory;
    bool linked = false;
    // While this node leads:
    offset match{0};          // on disk there
    offset next{0};           // where the next message begins
    bool probing = false;     // where the logs part is being looked for: no entries are sent
    uint64_t heeded_from = 0; // refusals of earlier rounds are old news
    uint64_t answered = 0;    // the newest round
    offset told{0};           // the committed end
    instant heard{};
    std::optional<instant> sent;
    bool recovering = false; // as its last answer said
    struct transfer {        // of a snapshot; until it is over, no entries are sent
      raft_snapshot what;
      uint64_t next = 0;  // byte
      uint64_t round = 0; // that sent the newest part
    };
    std::optional<transfer> snapshot;
  };
  struct arrival { // a snapshot of which parts are here
    offset end;
    leader_epoch last_term;
    uint64_t size = 0;
    std::vector<uint8_t> data;
  };
  struct held_message { // until the vote, and the log up to `needs`, are on disk
    node_id to;
    peer::raft_message what;
    leader_epoch term; // in another one it is worth nothing
    offset needs{0};
  };

  // -- all roles (raft.cpp) ---
  raft_effects finish();
  void begin_write();
  void deliver();
  void send(node_id to, peer::raft_message what);
  void send_when_durable(node_id to, peer::raft_message what, offset needs = offset{0});
  void release_held();
  [[nodiscard]] bool vote_is_durable() const { return vote_changes_ == vote_changes_synced_; }
  [[nodiscard]] voter identity(node_id node) const;
  [[nodiscard]] bool is_alone() const; // a majority by itself
  // The state of a voter whose answers count; null for any other.
  [[nodiscard]] const peer_state* counting(const voter& who) const;
  void lose_leader(std::string why, instant when);
  void follow(leader_epoch term, instant now);
  void adopt(leader_epoch term);
  void truncate(offset to);
  void say(std::string line) { out_.story.push_back(std::move(line)); }
  [[nodiscard]] std::string since_leaderless(instant now) const;

  // -- elections (raft_election.cpp) ---
  void handle(node_id from, const peer::vote_request& m, instant now);
  void handle(node_id from, const peer::vote_answer& m, instant now);
  void handle(node_id from, const peer::take_over& m, instant now);
  [[nodiscard]] bool has_live_leader(instant now) const;
  [[nodiscard]] bool may_stand() const {
    return !recovering_ && !to_install_ && log_.may_be_needed(self_, committed_);
  }
  [[nodiscard]] std::optional<instant> draw_deadline(instant now);
  void ask_whether(instant now);
  void ask_again(instant now);
  void ask_voters(const peer::vote_request& request);
  enum class reason : uint8_t { no_leader, transfer };
  void stand(reason why, instant now);
  void count_votes(instant now);
  void count_own_vote(instant now);
  [[nodiscard]] peer::vote_request pre_vote_request() const;

  // -- snapshots (raft_snapshots.cpp) ---
  void handle(node_id from, const peer::snapshot_part& m, instant now);
  void handle(node_id from, const peer::snapshot_answer& m, instant now);
  void begin_transfer(node_id to, peer_state& peer, instant now);
  void send_part(node_id to, peer_state& peer, size_t bytes_max, instant now);
  bool take_part(const peer::snapshot_part& m);
  void answer_when_it_has(node_id to, const peer::snapshot_part& m);
  void tell_stored(node_id to, offset end, uint64_t stored, uint64_t round);
  void install(instant now);

  // -- following (raft_follower.cpp) ---
  void handle(node_id from, const peer::append_request& m, instant now);
  bool heed_leader(node_id from, leader_epoch term, instant now);
  [[nodiscard]] result<std::vector<raft_entry>> entries_of(const peer::append_request& m) const;
  bool take(std::vector<raft_entry> entries);

  // -- leading (raft_leader.cpp) ---
  void handle(node_id from, const peer::append_answer& m, instant now);
  peer_state* heed_answer(node_id from, leader_epoch its_term, uint64_t round, instant now);
  void lead(instant now);
  void begin_feeding(peer_state& peer, instant now);
  void feed(node_id to, peer_state& peer, instant now);
  void feed_all(instant now);
  void give_signs_of_life(instant now);
  void heed_refusal(node_id from, peer_state& peer, const peer::append_answer& m, instant now);
  void advance_commit(instant now);
  void leave(instant now);
  [[nodiscard]] instant majority_heard() const;
  void check_majority(instant now);
  void check_disk(instant now);
  void find_heir(instant now, const std::set<node_id>& excluded = {});
  void tell_heir();

  voter self_;
  raft_settings settings_;
  std::function<std::optional<voters_changed>(byte_view)> voters_in_;
  std::function<result<raft_snapshot>(bytes)> read_snapshot_;
  seeded_random random_;

  raft_vote vote_; // with the present term
  uint64_t vote_changes_ = 0, vote_changes_synced_ = 0;
  raft_snapshot snapshot_;
  raft_log log_;
  offset committed_{0};
  offset delivered_{0};
  offset durable_end_{0};
  struct stall {
    offset durable_end;
    instant since;
  };
  std::optional<stall> disk_stall_; // of a leader whose disk is behind the majority

  // The write under way, and what the disk will hold after it.
  bool writing_ = false;
  uint64_t vote_changes_written_ = 0;
  offset append_begin_{0}; // of its entries
  offset disk_end_{0};
  offset stale_from_ = nothing_stale; // cut here, not yet on disk
  std::optional<instant> write_again_;
  static constexpr offset nothing_stale{std::numeric_limits<int64_t>::max()};
  std::optional<offset> forget_; // not yet on disk

  std::optional<arrival> arriving_;
  std::optional<raft_snapshot> to_install_; // whole; until it is on disk, the log stays as it is
  bool installing_ = false;                 // by the write under way

  role role_ = role::follower;
  std::optional<node_id> leader_;
  instant leader_heard_{};
  instant leaderless_since_{};
  std::string why_leaderless_ = "the start";
  std::optional<instant> election_deadline_; // only of nodes that may stand
  instant asking_since_{};
  std::optional<instant> ask_again_at_;
  std::set<node_id> votes_;
  std::map<node_id, peer_state> peers_; // all that were ever linked
  std::vector<held_message> held_;
  uint64_t round_ = 0;
  offset told_end_{0}; // entries below it have been sent to another node
  struct successor {
    node_id node;
    instant until;
    bool told = false;
  };
  std::optional<successor> heir_; // takes over
  instant led_since_{};
  bool recovering_ = false;
  std::optional<instant> all_voters_until_; // none once a leader was known
  raft_effects out_;
};

} // namespace pessoa::protocol
