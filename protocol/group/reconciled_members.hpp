// The members of a group in which the coordinator assigns the partitions: Kafka's newer protocol (KIP-848), and members of the
// classic one in the same group.
//
// The target assignment maps partitions to members. Each change of it increases the group's epoch. Members reach their target by
// heartbeats:
//
//   stable --the target changes--> revokes partitions --confirms it--> gets the free ones of its target
//
// A partition is free when its last reader has confirmed the revocation or has left the group. So a member whose part does not
// change reads on, and members do not wait for each other. A member's epoch is the group's epoch when it last had nothing to
// revoke. A request with another epoch is fenced.
//
// Members of the classic protocol take the same steps with its requests. The answer to a heartbeat tells them to join again when
// their part changes. JoinGroup lists the partitions that they still read, and is answered at once; the answer to SyncGroup is
// their part.
//
// Pure, as consumer_group, which writes the records of each call's changes.
#pragma once

#include "protocol/group/group_context.hpp"
#include "protocol/group/partition_shares.hpp"
#include "protocol/group/partition_starts.hpp"

#include <map>
#include <set>
#include <string>
#include <vector>

namespace pessoa::protocol {

class reconciled_members {
public:
  explicit reconciled_members(std::string group) : group_(std::move(group)) {}

  // One call, and what it has changed.
  struct call {
    const group_context& at;
    int32_t epoch; // of the group; rises
    std::vector<group_record> removed = {};
    std::set<std::string> changed = {}; // members
  };
  struct heard {
    consumer_group_heard answer;
    bool proven = false; // to be told when the epoch of the coordinator was proved
  };

  // -- from the log ---
  void apply(const reconciled_member_changed& record);
  // All records are applied: every member has its whole session again.
  void begin(instant now, const group_settings& settings);

  heard hear(const consumer_group_heartbeat& asked, call& c);
  // Why hear() would refuse the request.
  [[nodiscard]] std::optional<heard> refuse(const consumer_group_heartbeat& asked, const call& c) const;
  // By an administrator. Errors: unknown_member_id, fenced_instance_id.
  group_error remove(const member_name& who, call& c);
  // A member that lives is back soon, on another connection. The place of a static one is kept for its session.
  void lose_connection(const std::string& member, uint64_t connection, instant now);
  void tick(call& c);
  [[nodiscard]] std::optional<instant> next_deadline() const;
  void prolong(duration by);

  // -- members of the classic protocol ---
  struct classic_member {
    reconciled_member_changed known;
    std::vector<group_protocol> protocols;
  };
  // They come with their parts, from a group in which one of them has assigned.
  void take_over(std::vector<classic_member> members, call& c);
  // All members, to such a group. Requires: all_are_classic().
  std::vector<classic_member> give_back();
  [[nodiscard]] bool all_are_classic() const; // and there are some
  // `is_new`: it gets an id, or has got one for this join. Requires: it offers a way to assign.
  group_joined join(const join_group& asked, bool is_new, call& c);
  group_synced sync(const sync_group& asked, call& c);
  group_error heartbeat(const group_heartbeat& asked, call& c);

  // -- offsets ---
  // Errors: unknown_member_id, fenced_instance_id, stale_member_epoch; of a classic member illegal_generation.
  [[nodiscard]] group_error check(const member_name& who, int32_t epoch) const;
  // False: the commit was slower than a newer one of the same member. Requires: the member is known.
  bool may_commit(const std::string& member, uint64_t connection);
  [[nodiscard]] bool belongs_to_another(const partition_key& partition, const std::string& member) const;
  // Of the existing topics, by name or by pattern.
  [[nodiscard]] std::set<std::string> subscribed_topics(const group_topics& topics) const;
  void add_interest(group_interest& to, const group_topics& topics) const;

  // -- facts ---
  [[nodiscard]] bool empty() const { return members_.empty(); }
  [[nodiscard]] bool is_settled(int32_t epoch) const; // every member has its target
  [[nodiscard]] const std::string& assignor() const { return assignor_; }
  [[nodiscard]] std::vector<group_description::member> describe(const group_topics& topics) const;
  [[nodiscard]] std::vector<group_record> records() const;
  // Of this call. Requires: once, at its end.
  [[nodiscard]] std::vector<group_record> records_of(call& c) const;

private:
  struct member {
    reconciled_member_changed known; // as the log has it
    instant expires{};
    std::optional<instant> gives_up_until;
    std::optional<uint64_t> asked_on;                // the connection on which it was asked to let go
    std::optional<std::set<partition_key>> reported; // what it said it has; nullopt: not to this coordinator
    uint64_t heard_on = 0, committed_on = 0;         // connections
    std::vector<group_protocol> protocols = {}; // of a classic member; empty: not told to this coordinator

    [[nodiscard]] bool is_classic() const { return known.session_ms > 0; }
  };
  using members = std::map<std::string, member>;
  // The topics that the members' subscriptions match at present.
  struct subscriptions {
    std::map<std::string, group_topics::topic> topics;        // with a subscribed member
    std::map<std::string, std::vector<std::string>> matching; // by pattern
    friend bool operator==(const subscriptions&, const subscriptions&) = default;
  };

  [[nodiscard]] std::optional<heard> refuse_words(const consumer_group_heartbeat& asked, const call& c) const;
  heard leave(const consumer_group_heartbeat& asked, call& c);
  member& admit(const consumer_group_heartbeat& asked, call& c, bool& had_a_part);
  static bool learn(member& who, const consumer_group_heartbeat& asked); // true: it wants something else
  bool reconcile(member& who, call& c);
  void release(member& who, std::set<partition_key>& what);
  bool release_but(member& who, const std::set<partition_key>& kept); // true: it read more than it still does
  [[nodiscard]] bool is_shared(const join_group& asked) const; // all classic members know a way to assign
  void step_on(member& who, call& c);                          // as reconcile(), of a classic member
  [[nodiscard]] bool has_to_join(member& who, const call& c) const;
  static void renew(member& who, instant now, const group_settings& settings); // its session
  members::iterator take_out(members::iterator who, call& c);
  members::iterator holder(const std::string& instance);
  [[nodiscard]] members::const_iterator holder(const std::string& instance) const;

  [[nodiscard]] subscriptions understand(const group_topics& topics) const;
  // `is_new`: the epoch rises even if no member's part changes.
  void assign(call& c, bool is_new);
  void look_at_topics(call& c);
  [[nodiscard]] std::string choose_assignor() const;
  [[nodiscard]] duration interval(const member& who, const group_settings& settings) const;

  std::string group_;
  members members_;
  std::map<partition_key, std::string> owners_; // the member that reads it, or may still read it
  std::string assignor_;
  subscriptions understood_;
  std::optional<int64_t> topics_seen_;
};

} // namespace pessoa::protocol
