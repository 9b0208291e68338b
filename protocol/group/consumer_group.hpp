// One consumer group at its coordinator: routes each request to the part that has the rule.
//
//   classic_members      one of the members assigns (Kafka's classic protocol)
//   reconciled_members   the coordinator assigns: from the moment when the first member of Kafka's newer protocol joins
//                        until the last one has left, for the classic members in the group as well
//   committed_offsets    how far the group has read
//   partition_starts     which partitions without an offset it begins at their start
//   pending_offsets      how far it will have read when open transactions commit
//
// Pure: requests, now and state in; records and answers out, through the decision queue. Each durable change
// is written as a record by the call that makes it; apply() makes the same state from the newest record of each key.
//
// Rules and differences from Kafka: docs/internals/protocols/groups.md.
#pragma once

#include "protocol/group/classic_members.hpp"
#include "protocol/group/committed_offsets.hpp"
#include "protocol/group/partition_starts.hpp"
#include "protocol/group/pending_offsets.hpp"
#include "protocol/group/reconciled_members.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

namespace pessoa::protocol {

class consumer_group {
public:
  using phase = classic_members::phase;
  using context = group_context;

  // Generations begin above `generation`.
  consumer_group(const std::string& id, int32_t generation)
      : header_{{id, generation}}, classic_(header_), reconciled_(id), offsets_(id), starts_(id) {}
  consumer_group(const consumer_group&) = delete;
  consumer_group& operator=(const consumer_group&) = delete;

  // -- from the table ---
  void apply(const group_record& record);
  // All records are applied, and a new coordinator begins: every member has its whole session again.
  void begin(instant now, const group_settings& settings);

  // -- members; each request is answered once ---
  void join(request_id id, const join_group& asked, const context& at);
  void sync(request_id id, const sync_group& asked, const context& at);
  void heartbeat(request_id id, const group_heartbeat& asked, const context& at);
  void leave(request_id id, const leave_group& asked, const context& at);
  void heartbeat(request_id id, const consumer_group_heartbeat& asked, const context& at);
  // The connection of a parked request has gone.
  void abandon(request_id id, const context& at) { classic_.abandon(id, at); }
  // The member's session does not expire until this connection is lost.
  void attach(const std::string& member, uint64_t connection) { classic_.attach(member, connection); }
  // A connection has ended on which this member sent heartbeats: its grace period starts.
  void lose_connection(const std::string& member, uint64_t connection, instant now) {
    classic_.lose_connection(member, connection, now);
    reconciled_.lose_connection(member, connection, now);
  }

  // -- offsets ---
  void commit(request_id id, const commit_offsets& asked, const context& at);
  // Returns whether offsets are pending now. Requires: the transaction may append.
  bool commit_in_transaction(request_id id, const commit_offsets& asked, const context& at);
  // Appends the records that store or drop the producer's pending offsets.
  void end_transaction(const transaction_marker& marker, decision_queue& decisions,
                       std::vector<group_record>& out) {
    pending_.end(marker.producer, marker.commit, offsets_, decisions, out);
  }
  offset_committed correct_epoch(const partition_key& partition, leader_epoch epoch) {
    return offsets_.correct_epoch(partition, epoch);
  }
  // Before each request, and after each change of the group.
  void note_topics(const group_topics& topics, topic_arrivals& arrivals, decision_queue& decisions);
  // Whether a stable fetch has to wait.
  [[nodiscard]] bool is_unstable(const fetch_offsets& asked) const;
  void fetch(request_id id, const fetch_offsets& asked, const context& at) const;
  void remove(request_id id, const delete_offsets& asked, const context& at);
  // Removes the offsets in `deleted` topics. With an offsets_retention also those committed until `cutoff`, if the group
  // has been empty since then or no longer subscribes to their topic.
  void clean_up(timestamp cutoff, const std::set<topic_id>& deleted, const context& at);
  // Returns the records that make the log forget the group. Requires: !has_members().
  std::vector<group_record> remove_all();

  // -- time ---
  void tick(const context& at);
  [[nodiscard]] std::optional<instant> next_deadline() const;
  // The coordinator itself could not hear its members for so long: each has its whole session again.
  void prolong(duration by, instant now);

  // -- facts ---
  [[nodiscard]] group_description describe(const group_topics& topics) const;
  [[nodiscard]] groups_listed::group listed() const;
  [[nodiscard]] int32_t generation() const { return header_.generation; }
  [[nodiscard]] phase now_in() const { return classic_.now_in(); }
  [[nodiscard]] timestamp emptied() const { return header_.emptied; } // -1: it has members, or never had
  [[nodiscard]] bool has_members() const { return !classic_.empty() || !reconciled_.empty(); }
  // By the protocol of its present or last members.
  [[nodiscard]] group_type type() const;
  [[nodiscard]] const committed_offsets& offsets() const { return offsets_; }
  [[nodiscard]] bool has_pending_offsets() const { return !pending_.empty(); }
  // No member or marker is there or expected, so its records are its whole state.
  [[nodiscard]] bool is_idle() const {
    return !has_members() && !classic_.has_promised_ids() && pending_.empty();
  }
  // Idle and without records: to a client it does not exist.
  [[nodiscard]] bool is_blank() const { return is_idle() && !header_.logged && offsets_.empty(); }
  [[nodiscard]] std::vector<group_record> member_records() const;

private:
  [[nodiscard]] std::string_view state_name() const; // Kafka's
  // Writes the changes that a call has made to reconciled members.
  void write_down(reconciled_members::call changed, const context& at);
  void leave_reconciled(request_id id, const leave_group& asked, const context& at);
  void join_reconciled(request_id id, const join_group& asked, const context& at);
  [[nodiscard]] group_error check_commit(const offset_to_commit& what, const commit_offsets& asked,
                                         const context& at) const;
  // Of a request that speaks of offsets, as a whole.
  [[nodiscard]] group_error check_member(const commit_offsets& asked, const context& at);
  [[nodiscard]] group_error check_transactional_commit(const commit_offsets& asked, const context& at) const;
  // nullopt: unknown, so it may be any.
  [[nodiscard]] std::optional<std::set<std::string>> subscribed_topics(const group_topics& topics) const;
  void note_unsubscribed_topics(const context& at);
  [[nodiscard]] group_interest interest(const group_topics& topics) const;
  // Also forgets the topics in which none is left.
  void remove_offsets(const committed_offsets::predicate& matches, const context& at);

  group_header header_;
  classic_members classic_;
  reconciled_members reconciled_;
  committed_offsets offsets_;
  pending_offsets pending_;
  partition_starts starts_;
  // The version of the topics, the generation and the number of offsets. nullopt: members may have changed within a generation.
  std::optional<std::tuple<int64_t, int32_t, size_t>> noted_at_;
  std::map<topic_id, instant>
      unsubscribed_since_; // topics with offsets; as this coordinator's clean-ups saw it
};

} // namespace pessoa::protocol
