// The members of a group in Kafka's classic protocol: they join, one of them assigns, and each fetches its part. After a
// change all join again. Phases:
//
//   empty -> joining -> assigning -> stable
//              ^------------+-----------'      the last member goes: empty
//
// Pure, as consumer_group. Not in the log: timers, parked requests, connections, and the protocols that members offer
// besides the chosen one.
#pragma once

#include "protocol/group/group_context.hpp"
#include "protocol/group/growth_watch.hpp"
#include "protocol/group/reconciled_members.hpp"

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace pessoa::protocol {

// The group's own record, which both protocols change. No leader, but classic members: they have to join again.
struct group_header : group_changed {
  bool logged = false; // the log has a record of the group itself, not only of its offsets

  [[nodiscard]] group_changed record() const { return *this; }
};

class classic_members {
public:
  enum class phase : uint8_t { empty, joining, assigning, stable };
  using context = group_context;

  // `header` outlives it.
  explicit classic_members(group_header& header) : header_(header) {}

  // -- from the log ---
  void apply(const group_member_changed& record);
  // All records are applied: every member has its whole session again.
  void begin(instant now);

  // -- requests; each is answered once ---
  void join(request_id id, const join_group& asked, const context& at);
  void sync(request_id id, const sync_group& asked, const context& at);
  void heartbeat(request_id id, const group_heartbeat& asked, const context& at);
  void leave(request_id id, const leave_group& asked, const context& at);
  // The connection of a parked request has gone.
  void abandon(request_id id, const context& at);
  // The member's session does not expire until this connection is lost; then it runs once more in full.
  void attach(const std::string& member, uint64_t connection);
  void lose_connection(const std::string& member, uint64_t connection, instant now);
  // A client that wants it is given an id, and comes again with it. nullopt: it has one, or needs none.
  std::optional<group_joined> promise_id(const join_group& asked, const context& at);
  // True, once, for an id that promise_id() gave out.
  bool take_promised_id(const std::string& name);

  // -- offsets ---
  // Whether the sender may commit now. Renews its session.
  group_error check_commit(const commit_offsets& asked, const context& at);
  // Kafka's producers end at rebalance_in_progress, so a transaction never gets that.
  [[nodiscard]] group_error check_transactional_commit(const commit_offsets& asked) const;
  [[nodiscard]] bool belongs_to_another(const offset_to_commit& what, const std::string& name) const;
  // The topics that members subscribe to or still read. nullopt: unknown, so it may be any.
  [[nodiscard]] std::optional<std::set<std::string>> subscribed_topics() const;

  // -- to the newer protocol and back; members read on meanwhile ---
  // Removes all members, and returns them. nullopt, and nothing changes: they share something else than partitions.
  std::optional<std::vector<reconciled_members::classic_member>> hand_over(reconciled_members::call& changed);
  // One of these members assigns from now on. `records` become part of the same decision.
  void take_over(std::vector<reconciled_members::classic_member> former, std::vector<group_record> records,
                 const context& at);

  // -- time ---
  void tick(const context& at);
  [[nodiscard]] std::optional<instant> next_deadline() const;
  void prolong(duration by, instant now);

  // -- facts ---
  [[nodiscard]] bool empty() const { return members_.empty(); }
  [[nodiscard]] bool has_promised_ids() const { return !promised_.empty(); }
  [[nodiscard]] phase now_in() const { return phase_; }
  [[nodiscard]] std::string_view state_name() const; // Kafka's
  [[nodiscard]] std::vector<group_description::member> describe() const;
  [[nodiscard]] std::vector<group_record> records() const;

private:
  struct member {
    group_member_changed known;          // as the log has it, or will with the next generation
    bool logged = false, changed = true; // the log has it; has an older word about it
    std::vector<group_protocol> protocols;
    request_id joining = 0, syncing = 0; // parked; 0: none
    bool owes_sync = false;              // was told the generation and has not asked for its part
    instant expires{};
    uint64_t joined_on = 0, committed_on = 0; // connections
    std::optional<uint64_t> attached_on;      // the connection that keeps its session alive
    int32_t epoch = 0; // that it knows instead of the generation, as long as it has not joined again
  };
  struct owner {
    std::string member;
    bool gives_up = false; // in no part of the newest assignment: its last owner may still commit
  };
  // The records and answers that follow when members have gone.
  struct farewell {
    std::vector<group_record> records;
    std::vector<std::pair<request_id, group_answer>> answers;
  };
  struct promised_id {
    std::string member;
    instant holds_until; // the others wait for it, for a moment
    instant expires;
  };
  using members = std::map<std::string, member>;

  // Errors: unknown_member_id, fenced_instance_id.
  [[nodiscard]] group_error check(const member_name& who) const;
  members::iterator holder(const std::string& instance);
  [[nodiscard]] bool takes(const join_group& asked) const;
  // A member in a group that is changing may know an older generation.
  [[nodiscard]] bool is_current(const member& who, int32_t generation) const {
    return generation == header_.generation || (phase_ == phase::joining && generation == who.epoch);
  }
  [[nodiscard]] bool has_room_for(const join_group& asked, const member* instead,
                                  const group_settings& settings) const;

  void add(request_id id, std::string name, const join_group& asked, const context& at);
  void replace(request_id id, members::iterator old, const join_group& asked, const context& at);
  void rejoin(request_id id, member& who, const join_group& asked, const context& at);
  void park(request_id id, member& who, const join_group& asked, const context& at);
  void begin_joining(const context& at);
  void consider(const context& at);
  void complete_joining(const context& at);
  void assign(const sync_group& asked, const context& at);
  members::iterator take_out(members::iterator who, farewell& out);
  void members_went(farewell gone, const context& at);
  // The parts of members that have left are free until the others have joined again. A record tells the next coordinator.
  void void_assignment(farewell& gone);
  void become_empty(farewell gone, const context& at);
  static void carry_out(farewell gone, const context& at);

  static void renew(member& who, instant now) { // its session
    who.expires = now + std::chrono::milliseconds{who.known.session_ms};
  }
  [[nodiscard]] group_joined joined(const member& who) const;
  [[nodiscard]] group_synced synced(const member& who) const;
  [[nodiscard]] std::string choose_protocol() const;
  [[nodiscard]] duration rebalance_timeout() const;
  void learn_owners();

  // -- the members' metadata (classic_metadata.cpp) ---
  static const group_protocol* find(const std::vector<group_protocol>& protocols, std::string_view name);
  // For the group's protocol. A consumer whose record lacks it gets a subscription to the topics of its assignment.
  [[nodiscard]] std::string metadata_of(const member& who) const;
  // Copies it into the member's record, if all nodes can read that.
  void record_metadata(member& who) const;
  // Whether a restarted static member offers the group's protocol, with the topics of its former process.
  [[nodiscard]] bool has_same_subscription(const member& former, const join_group& asked) const;
  // Whether the former process may have ended before it asked for the second round of a cooperative rebalance.
  [[nodiscard]] bool was_revoking(const member& former) const;
  // Whether a rebalance now would choose the same protocol.
  [[nodiscard]] bool keeps_protocol() const;
  // For growth_watch::on_assignment(). Empty: the members share something else than the partitions of their topics.
  [[nodiscard]] std::map<std::string, int64_t> assignment_reach() const;

  group_header& header_;
  phase phase_ = phase::empty;
  std::string former_leader_; // assigns again if it comes back
  members members_;
  std::deque<promised_id> promised_;
  instant settles_{}, join_until_{}, sync_until_{}; // joining: not before, not after; assigning: not after
  instant considered_{};                            // whether all have joined
  std::map<std::pair<std::string, int32_t>, owner> owners_;
  growth_watch growth_;
};

} // namespace pessoa::protocol
