// The in-sync set of a partition in one leader epoch: the replicas that must have a record on disk before it
// is committed, and the leader's proposals to the controller.
//
// The controller alone changes the set. The leader proposes; from then on a record is committed only when the committed
// and the proposed set both have it, because the leader cannot know which of the two an election would go by.
//
// Pure. Does not: park fetches (follower_fetches.hpp), ask the controller, decide the high watermark (partition_leader).
//
// Invariants: at most one proposal is outstanding, and it is repeated unchanged; it counts until a higher
// partition epoch is known. A replica that has not reported in this epoch counts with durable end 0.
// docs/internals/protocols/replication.md.
#pragma once

#include "protocol/liveness/reachability.hpp"
#include "protocol/metadata/metadata_image.hpp"
#include "schema/records/controller_requests.hpp"
#include "schema/seams/clock.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

namespace pessoa::protocol {

// The newest committed state: the partition, and the incarnations of its replicas that are registered and not
// fenced.
struct committed_partition {
  partition_state state;
  std::map<node_id, incarnation> lives;
  std::vector<node_id> full = {}; // the replicas whose node has reported a full disk
};

// A proposal with this partition epoch only asks for the partition's state. Controllers of all releases refuse it as stale, and
// send that state once they have confirmed their own term.
inline constexpr int32_t epoch_query_mark = -1;

class in_sync_set {
public:
  struct follower {
    incarnation life;
    offset durable_end{0};   // reported in this epoch by this life
    offset log_start{0};     // likewise; the largest there is, if its release does not say
    offset local_start{0};   // likewise; 0: it has not evicted any record
    int64_t round = 0;       // the newest that it has confirmed; the largest there is, if its release cannot
    bool overdue = false;    // it has let a round time out, and has confirmed none since
    bool fetched = false;    // its log was found to match in this epoch
    offset compacted_end{0}; // reported likewise
    offset owed{0};          // reported by earlier incarnations in this epoch: less than that is a loss
    bool reported = false;   // this life has said what it has
    instant caught_up{};     // when it last had all that was durable at the leader
    offset end_then{0};      // the leader's durable end at the follower's last word ...
    instant then{};          // ... which came then
  };

  in_sync_set() = default; // the leader alone
  // `begin` is where the epoch begins to append.
  in_sync_set(partition_key key, node_id self, leader_epoch epoch, offset begin,
              committed_partition committed, instant now);

  // Newer state from the controller. If it is of another leader epoch or not newer, only the incarnations are
  // taken.
  void learn(const partition_state& state, const std::map<node_id, incarnation>& lives, instant now);

  void set_full_disks(std::vector<node_id> nodes) { committed_.full = std::move(nodes); }

  // Which nodes this one reaches. Without `may_hand_over` it keeps the partition even if it cannot commit.
  void set_links(reachability links, bool may_hand_over);

  // -- followers ---
  // The lag of those that were not heard yet counts from then, and that of no follower from later.
  void expect_followers_from(instant start);
  // Returns false for a message of an earlier incarnation, which must be ignored. A new incarnation starts
  // from nothing.
  bool hear(node_id node, incarnation life, instant now);
  // After hear(): the log of the follower matches the leader's.
  void matched(node_id node);
  // The leader's disk goes on from `end`. A follower that had everything until now falls behind now, not when
  // it was last heard.
  void leader_goes_on(offset end, instant now);
  // After hear(): it has everything below `durable_end` on disk. `leader_end` is what the leader has there, which may
  // be less.
  void progressed(node_id node, offset durable_end, offset leader_end, instant now);
  // After hear(): its log begins there, on its disk. no_offset: it cannot say.
  void begins_at(node_id node, offset log_start, offset local_start = offset{0});
  // After progressed(): it has compacted its log up to there. no_offset: it cannot say.
  void compacted(node_id node, offset end);
  // After hear(): it followed this epoch when that round reached it.
  void confirms(node_id node, int64_t round);
  void round_timed_out(int64_t round);
  // The controller has named this epoch as the present one, in answer to an epoch_query() sent in that round.
  void controller_confirms(int64_t round) { controller_round_ = std::max(controller_round_, round); }

  // -- what follows ---
  [[nodiscard]] node_id self() const { return self_; }
  // Whether the answers prove that no later epoch had committed a record when this round began.
  [[nodiscard]] bool confirmed(int64_t round) const;
  // Whether the round lacks the answer of a follower that is down, unreachable or overdue.
  [[nodiscard]] bool needs_controller_for(int64_t round) const;
  [[nodiscard]] change_in_sync_request epoch_query() const;
  // Has the committed set enough members for acks=all?
  [[nodiscard]] bool enough() const;
  // Whether a follower's disk is full, and the members with space are too few. This node counts as having space.
  [[nodiscard]] bool is_short_of_space() const;
  [[nodiscard]] size_t size() const { return members_.size(); } // of the committed set
  [[nodiscard]] int16_t needed() const { return committed_.state.min_in_sync; }
  // The smallest durable end over the committed and the proposed set; nullopt while the committed one is too small.
  [[nodiscard]] std::optional<offset> durable_end(offset own) const;
  // The smallest start of a log over both sets, this node's aside; nullopt while the committed one is too small.
  [[nodiscard]] std::optional<offset> log_start() const;
  // Every replica has compacted what lies below, in sync or not, as far as it has said so in this epoch.
  [[nodiscard]] offset cleaned_by_all(offset own) const;
  // The change that is due, if none is outstanding; from now on it is. Nobody joins whose log begins below `log_start`:
  // elected, it would bring removed records back.
  std::optional<change_in_sync_request> propose(offset log_start, offset high_watermark, offset own_end,
                                                duration lag_max, instant now);
  // Whether the other members are enough for acks=all.
  [[nodiscard]] bool can_spare_leader() const {
    return size() > static_cast<size_t>(std::max<int>(needed(), 1));
  }
  // Proposes the set without this node, which makes the controller elect another. Requires: none is
  // outstanding, and can_spare_leader().
  change_in_sync_request propose_hand_over();
  // Proposes another leader, if this node reaches too few replicas to commit and a member may reach enough.
  // Requires: none is outstanding, and propose() has nothing to change.
  std::optional<change_in_sync_request> propose_successor(offset own_end, duration lag_max, instant now);
  // From when on this node, without a controller, can commit nothing and may have been replaced. nullopt while it
  // has a controller, or all members keep up.
  [[nodiscard]] std::optional<instant> cut_off_from(offset own_end) const;
  [[nodiscard]] const std::optional<change_in_sync_request>& outstanding() const { return proposal_; }
  // When the next member has lagged for too long, if it says nothing until then.
  [[nodiscard]] std::optional<instant> next_deadline(offset own_end, duration lag_max) const;

  [[nodiscard]] const committed_partition& committed() const { return committed_; }
  [[nodiscard]] const std::map<node_id, follower>& followers() const { return followers_; }

private:
  [[nodiscard]] bool alive(node_id node) const { return committed_.lives.contains(node); }
  [[nodiscard]] bool reaches(node_id node) const { return !links_.unreachable.contains(node); }
  [[nodiscard]] std::optional<node_id> successor(offset own_end, duration lag_max, instant now) const;
  [[nodiscard]] bool may_succeed(node_id node) const;
  [[nodiscard]] bool lost_records(node_id node) const;
  [[nodiscard]] bool lags(node_id node, offset own_end, duration lag_max, instant now) const;
  // May it join the set? Nothing of [log_start, needed) may be missing, and nothing below may be there.
  [[nodiscard]] bool admissible(node_id node, offset log_start, offset needed) const;
  [[nodiscard]] std::vector<node_id> wanted(offset log_start, offset needed, offset own_end, duration lag_max,
                                            instant now, bool& swap) const;
  change_in_sync_request open_proposal(const std::vector<node_id>& next, bool swap);
  void take(const partition_state& state);

  partition_key key_;
  node_id self_{-1};
  leader_epoch epoch_{0};
  offset begin_{0};
  committed_partition committed_;
  std::vector<node_id> members_{node_id{-1}}; // committed, in order, this node among them
  std::vector<node_id> counted_;              // the others, of the committed and the proposed set
  std::map<node_id, follower> followers_;     // every other replica, heard of or not
  std::optional<change_in_sync_request> proposal_;
  int64_t controller_round_ = 0;
  reachability links_;
  int hand_overs_left_ = 0; // proposals of a successor, until the links change again
};

} // namespace pessoa::protocol
