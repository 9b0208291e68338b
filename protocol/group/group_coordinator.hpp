// The coordinator of all groups whose records lie in one partition of the offsets topic, for one epoch of that partition.
//
// Pure. Its life: begin() with the groups that have members, then requests. Each request is answered once, when the
// records behind the answer are committed (decision_queue.hpp). If a batch is refused, or its result is unknown, memory may be
// ahead of the log: this object is dropped, and a new one begins.
//
// A group without members leaves the memory when its last decision is committed. A request for it waits while the group is
// read from the partition's table: next_query(), then on_read().
//
// Invariants: the table has the newest state of every group that is not in memory. One query is open at a time, and no group
// leaves the memory meanwhile, so an answer of the table is never out of date.
#pragma once

#include "protocol/group/consumer_group.hpp"
#include "protocol/group/epoch_doubts.hpp"
#include "protocol/group/idle_groups.hpp"
#include "protocol/group/share_group.hpp"
#include "protocol/group/stored_groups.hpp"

#include <deque>
#include <functional>
#include <map>
#include <set>

namespace pessoa::protocol {

class group_coordinator {
public:
  // `ids` outlives it: a later life of the same epoch goes on with them.
  // `as_participant` names the partition and its epoch.
  group_coordinator(member_ids& ids, const group_settings& settings, const group_topics& topics,
                    participant as_participant = {{}, no_epoch}, uint64_t next_connection = 0)
      : ids_(ids), settings_(settings), topics_(topics), participant_(std::move(as_participant)),
        first_connection_(next_connection) {}

  // `records`: of read_active_groups().
  void begin(const std::vector<group_record>& records, instant now);

  // -- requests ---
  // `connection`: rises with each connection of the node.
  void handle(request_id id, const group_request& asked, uint64_t connection, instant now, timestamp wall);
  // The client no longer waits for the answer.
  void abandon(request_id id, const std::string& group, instant now, timestamp wall);
  // The member's session lasts until lose_connection() names this connection.
  void attach(const std::string& group, const std::string& member, uint64_t connection);
  // A connection has ended on which this member sent heartbeats.
  void lose_connection(const std::string& group, const std::string& member, uint64_t connection, instant now);
  void tick(instant now, timestamp wall);
  // When tick() must run next, if anything waits.
  [[nodiscard]] std::optional<instant> next_deadline() const;
  // Forgets groups that have been empty for long, and offsets in topics for which `is_deleted` says so.
  void clean_up(const std::function<bool(const topic_id&)>& is_deleted, instant now, timestamp wall);
  // Whether it has nine tenths of groups_max, from which on it refuses new groups.
  [[nodiscard]] bool is_nearly_full() const {
    return 10 * (groups_.size() + idle_.count()) >= 9 * settings_.groups_max;
  }

  // -- transactions (group_coordinator_transactions.cpp) ---
  // Returns true if it has aborted a transaction that the coordinator has lost.
  bool receive(const peer::transaction_message& message, instant now, timestamp wall);
  void coordinators_changed(instant now) { participant_.ask_again(transactions_, now); }
  // For transaction coordinators. Call it after every other call.
  std::vector<peer::transaction_message> take_messages();
  // Its offsets count decisions.
  [[nodiscard]] const transaction_table& transactions() const { return transactions_; }

  // -- the epochs of offsets (group_coordinator_epochs.cpp) ---
  // For the leaders of their partitions. Call it after tick().
  std::vector<epoch_question> take_epoch_questions(instant now);
  void on_epoch_found(const found_epoch& found);

  // -- the table ---
  // The next query, for a table that has all committed decisions. Call it after every other call.
  std::optional<groups_query> next_query();
  void on_read(const stored_groups& found, instant now, timestamp wall);

  // -- the log, and answers ---
  decision_queue& decisions() { return decisions_; }
  // Those in memory.
  [[nodiscard]] const std::map<std::string, consumer_group>& groups() const { return groups_; }
  [[nodiscard]] bool has_queues() const { return !queues_.empty(); }

private:
  using entry = std::map<std::string, consumer_group>::iterator;
  struct waiting_request {
    request_id id = 0;
    group_request asked;
    uint64_t connection = 0;
  };
  // For one group that is being read.
  struct waiting_input {
    std::vector<waiting_request> requests;
    std::vector<std::pair<std::string, uint64_t>> lost_connections; // member, connection
  };

  struct stable_fetch {
    request_id id = 0;
    fetch_offsets asked;
    instant deadline;
  };
  struct held_commit {
    commit_offsets asked;
    uint64_t connection = 0;
  };

  void load_transactions(const std::vector<group_record>& records, instant now);
  void commit_in_transaction(request_id id, const commit_offsets& asked, const consumer_group::context& at);
  // False: hold it for a grant. Errors: those of offsets_committed::refusal.
  result<bool> admit(const commit_offsets& asked, uint64_t connection);
  void carry_out(const participant::steps& steps, instant now, timestamp wall);
  void write_marker(const transaction_marker& marker, instant now, timestamp wall);
  void answer_stable_fetches(instant now, timestamp wall);
  void expire_markers(timestamp wall);
  // Where the last decision stands in `transactions_`. Loaded markers stand at 0, and loaded offsets at 1.
  [[nodiscard]] offset position() const { return offset{static_cast<int64_t>(decisions_.decided()) + 1}; }

  fetched_offset stored_offset(const epoch_doubts::key& which);
  void end_doubt(const epoch_doubts::key& which);

  // -- queues (group_coordinator_queues.cpp) ---
  void load_queues(const std::vector<group_record>& records, instant now);
  void perform(request_id id, const share_request& asked, const consumer_group::context& at);
  // For the requests of all groups, and those of consumer groups. Returns false if it is left to the rules for these.
  bool dispatch_to_queue(request_id id, const std::string& name, const group_request& asked,
                         const consumer_group::context& at);

  // -- reader floors (group_coordinator_floors.cpp) ---
  void perform(request_id id, const peer::find_floors& asked, const consumer_group::context& at);
  // `floors`: those of the consumer groups.
  void answer_floors(const floors_query& query, floors_by_partition floors);

  consumer_group::context context(instant now, timestamp wall, uint64_t connection = 0);
  // Null when there is none; made when `wanted` and there is room.
  consumer_group* find(const std::string& group, bool wanted = false);
  // After a change of the group: when to look at it next, not before `earliest`.
  void look_again(entry which, instant earliest);
  void forget_due(const std::string& group);
  void drop(entry which);
  void clean_up(entry which, instant now, timestamp wall);
  [[nodiscard]] timestamp retention_cutoff(timestamp wall) const;
  // Requires: its group is in memory, or the table has just said that it does not exist.
  void dispatch(request_id id, const group_request& asked, uint64_t connection, instant now, timestamp wall);

  // After a change of the group: it notes its topics. If it is idle, it leaves the memory when all decisions so far are committed.
  void schedule_eviction(entry which);
  void evict();
  void restore(const std::string& name, const std::vector<group_record>& records, instant now,
               timestamp wall);
  void answer_lists(const std::map<std::string, group_summary>& stored, instant now);

  void perform(request_id id, const join_group& asked, const consumer_group::context& at);
  void perform(request_id id, const sync_group& asked, const consumer_group::context& at);
  void perform(request_id id, const group_heartbeat& asked, const consumer_group::context& at);
  void perform(request_id id, const leave_group& asked, const consumer_group::context& at);
  void perform(request_id id, const consumer_group_heartbeat& asked, const consumer_group::context& at);
  void perform(request_id id, const commit_offsets& asked, const consumer_group::context& at);
  void perform(request_id id, const fetch_offsets& asked, const consumer_group::context& at);
  void perform(request_id id, const delete_offsets& asked, const consumer_group::context& at);
  void perform(request_id id, const describe_group& asked, const consumer_group::context& at);
  void perform(request_id id, const list_groups& asked, const consumer_group::context& at);
  void perform(request_id id, const list_offsets& asked, const consumer_group::context& at);
  void perform(request_id id, const delete_group& asked, const consumer_group::context& at);

  member_ids& ids_;
  const group_settings& settings_;
  const group_topics& topics_;
  decision_queue decisions_;
  epoch_doubts doubts_;
  topic_arrivals arrivals_;
  std::map<std::string, consumer_group> groups_;
  std::map<std::string, share_group> queues_;
  int32_t generations_passed_ = 0; // of groups that are forgotten
  std::map<std::string, instant> due_by_group_;
  std::set<std::pair<instant, std::string>> due_; // the same, in order of time

  idle_groups idle_;
  std::map<std::string, uint64_t> evictable_after_;        // this many decisions
  std::deque<std::pair<uint64_t, std::string>> evictions_; // the same in order, with outdated entries
  std::map<std::string, waiting_input> waiting_;
  std::deque<std::string> to_read_; // of `waiting_`, in order of arrival
  std::vector<request_id> waiting_lists_;
  std::deque<std::pair<request_id, list_offsets>> waiting_pages_;
  std::deque<floors_query> waiting_floors_;
  bool reading_ = false, wants_survey_ = false;
  std::set<topic_id> deleted_topics_; // as of the last clean-up
  std::set<std::string> cleaning_;    // being read for their clean-up
  uint64_t cleaned_with_ = 0;         // the decision that ended the last of these

  participant participant_;
  transaction_table transactions_;
  std::map<producer_id, std::set<std::string>> groups_of_producer_; // with its pending offsets
  uint64_t first_connection_;                                       // older ones may carry outdated commits
  std::map<producer_id, uint64_t> connections_; // the newest of each producer in the table
  std::map<request_id, held_commit> held_;
  std::deque<stable_fetch> stable_fetches_; // by deadline
};

} // namespace pessoa::protocol
