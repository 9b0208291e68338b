// The state behind the LEADER role: carries out the decisions of protocol::partition_leader on the borrowed
// log.
//
// Holds per open request its responder and, until it is handed to the commit service, its batch. Up to two
// commits or one upkeep job are in flight, never both kinds. Work for the writer is done in
// this order: new settings, DeleteRecords, eviction, upkeep, compaction, batches; so upkeep is not starved by a busy
// partition. Reads for followers need no turn. Old records go last here: first the in-sync replicas remove them.
#pragma once

#include "actors/compaction/compactor.hpp"
#include "actors/deadline_timer.hpp"
#include "actors/environment.hpp"
#include "actors/interfaces.hpp"
#include "actors/late_sync.hpp"
#include "actors/leader/tail_cache.hpp"
#include "actors/log_loan.hpp"
#include "protocol/index/key_requests.hpp"

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <variant>
#include <vector>

namespace pessoa::actors {

class archiver_link;

struct leader_options {
  environment* env = nullptr;
  replica_actor replica;
  log_loan log;
  leader_epoch epoch{0};
  topic_config config;
  protocol::committed_partition partition{}; // as the controller has it
  offset high_watermark{0};                  // known from following
  bool files_open = true;                    // an earlier role may have used the log
  duration follower_delay{0};                // as in protocol::leader_start
  std::shared_ptr<replica_index> index = nullptr;
};

struct leader_state {
  static inline const char* name = "leader";
  using pointer = leader_actor::stateful_pointer<leader_state>;

  explicit leader_state(pointer self_pointer) : self(self_pointer) {}

  void start(leader_options options);

  // -- requests ---
  void produce(const ptr<produce_command>& first); // and those behind it
  void fetch(const ptr<fetch_command>& command);
  void abandon(const ptr<fetch_command>& command);
  void query(const ptr<offset_query>& query);
  void query(const ptr<epoch_query>& query);
  void status(const ptr<status_query>& query);
  void delete_records(const ptr<delete_records_command>& command);
  void apply(const topic_config& config, std::shared_ptr<replica_index> index);
  void upkeep();
  void note_log_used() { used_since_upkeep_ = files_open_ = true; }
  void retire();

  // -- the other replicas, and the controller ---
  void hear(const peer_word& word);
  void learn(const role_command& role);
  void learn(const links_changed& change);
  void read_for_follower(follower_read_admitted admitted);
  void read_finished(const follower_read& done);
  void answered(const proposal_answered& answer);

  // -- transaction coordinators (leader_transactions.cpp) ---
  void receive(const transaction_message& message);
  void on_routes();

  // -- the index (leader_index.cpp) ---
  void query(const ptr<index_query>& query);
  void answered(index_answered done);

  // -- the bucket (leader_bucket.cpp) ---
  void serve(archive_request& request);
  void make_room();

  // -- from the commit service and the pool ---
  void on_written(offset end);
  void commit_finished(const commit_done& done);
  void upkeep_finished(const upkeep_done& done);
  void compacted(const compaction_done& done);
  void hold(const ptr<paced_fetch>& paced);
  void compact_again(); // after a pause
  void tick();

  // -- for tests and the simulator, between two messages ---
  // The rules of the epoch; null before start().
  [[nodiscard]] const protocol::partition_leader* leader() const { return leader_ ? &*leader_ : nullptr; }
  // The first deletion of records, if it waits for nothing but the log; else null.
  [[nodiscard]] const delete_records_command* next_deletion() const {
    bool due = !waiting_deletes_.empty() && waiting_deletes_.front().before <= leader_->removable();
    return due ? waiting_deletes_.front().command.get() : nullptr;
  }
  // Whether the log has failed in this epoch.
  [[nodiscard]] bool log_failed() const { return log_->failed().has_value(); }
  // The first broken invariant in words, those of the rules included; nullopt when all hold. Requires: start().
  [[nodiscard]] std::optional<std::string> check_invariants() const;

private:
  struct open_request {
    std::variant<ptr<produce_command>, ptr<fetch_command>> command;
  };
  struct added_replica {
    protocol::move_pacer pacer;
    std::optional<protocol::read_for_follower> held = {}; // until the budget allows it
    instant due{};
  };
  struct waiting_deletion {
    ptr<delete_records_command> command;
    offset before;
    instant deadline;
    bool announced = false; // to the followers
  };

  [[nodiscard]] std::vector<protocol::epoch_begin> lineage() const;
  [[nodiscard]] protocol::leader_settings settings(const topic_config& config) const;
  struct key_request_id {
    protocol::request_id id;
  };
  using waiting_query = std::variant<ptr<offset_query>, ptr<status_query>, key_request_id>;
  void wait_for_offsets(waiting_query query);
  void answer(const ptr<offset_query>& query, const result<void>& confirmed);
  void answer(const ptr<status_query>& query, const result<void>& confirmed);
  void tell_start(const ptr<offset_query>& query);
  void tell_start(const ptr<status_query>& query);
  void follow_log_start();
  void follow_both_starts();
  void publish_offsets();
  void carry_out(protocol::effects effects);
  void perform(protocol::effects effects);
  void perform(protocol::append_batch& decided);
  void perform(protocol::answer_produce& answer);
  void perform(protocol::read_log& read);
  void perform(protocol::read_evicted& read);
  void perform(protocol::answer_fetch& answer);
  void perform(protocol::tell_offsets& told);
  void perform(protocol::read_for_follower& read);
  void send_to_follower(const protocol::read_for_follower& read, bool moves);
  void release_held_reads();
  [[nodiscard]] offset copied_end() const;
  void perform(protocol::tell_follower& word);
  void perform(protocol::propose_in_sync& proposal);
  void perform(protocol::query_epoch& query);
  void ask_controller(change_in_sync_request request, std::optional<int64_t> query_round);
  void perform(protocol::append_marker& decided);
  void perform(transaction_message& message);
  // To a follower that has to begin anew.
  void send_with_producers(node_id follower, peer::replica_diverged diverged);

  bool answer_from_tail(const protocol::read_log& read, fetch_command& command);
  void trim_tail();
  void answer_paced_fetches();
  void tell_of_late_syncs() const;
  void next_job();
  [[nodiscard]] bool may_write_on() const; // beside a commit in flight
  std::vector<persistence::frame_input> take_waiting();
  void write_waiting();
  void announce_deletions();
  void delete_waiting();
  void look_after();
  void request_retention();
  void compact();
  void compact_alone();
  void log_failed(const error& why);
  void move_start(offset before, responder_ptr<offset> reply);
  void retire_records(); // those that retention no longer keeps
  void run_upkeep(std::function<result<uint64_t>()> job, responder_ptr<offset> reply);
  void schedule_tick();

  // Passes a batch to the rules, whatever its condition.
  void submit(ptr<produce_command> command);

  struct key_request {
    ptr<produce_command> append; // one of the two
    ptr<index_query> read;
    std::optional<index_answer> answer = {};
    timestamp arrival = no_timestamp; // of a read
  };
  void set_index(std::shared_ptr<replica_index> index);
  // Sets its key_hashes.
  result<void> check_for_index(produce_command& command);
  void begin_conditional(ptr<produce_command> command);
  [[nodiscard]] result<void> check_key_request() const;
  void follow_index();
  void take(const protocol::key_steps& steps);
  void look_up(const protocol::key_step& step, const key_request& request);
  void looked_up(protocol::request_id id, index_answer answer, offset position);
  [[nodiscard]] error time_out_error(const protocol::key_step& step) const;
  void refuse(ptr<produce_command> command, offset present);
  [[nodiscard]] bool is_expiry_due() const { return expiry_ && *expiry_ <= leader_->removable(); }
  void answer(key_request_id request, const result<void>& confirmed);
  void fail_key_request(protocol::request_id id, const error& why);
  void ask_index(const ptr<index_query>& query);
  // At most `wanted`: retention by time keeps the jobs that are not due for long enough yet.
  offset limit_by_due_times(offset wanted);
  [[nodiscard]] offset compactable_end() const;

  // -- leader_expiry.cpp ---
  struct expiry_finding {
    offset end{0};                        // of the expired records
    timestamp holds_until = no_timestamp; // no cutoff up to this one finds more
  };
  using start_query = std::variant<ptr<offset_query>, ptr<status_query>>;
  struct sweep {
    std::optional<start_query> query;
    instant deadline;                                      // of the query
    std::shared_ptr<std::optional<expiry_finding>> search; // the pool fills it; null afterwards
    offset end{0}, requested{0};
  };
  [[nodiscard]] protocol::key_retention retention_of_keys() const;
  static result<expiry_finding> find_expiry(const persistence::partition_log& log, offset limit,
                                            timestamp cutoff, timestamp now);
  // False if there is nothing to remove. Otherwise the query goes to tell_start() after the removal.
  bool begin_sweep(std::optional<start_query> query);
  void note_finding(sweep& searched);
  void follow_sweeps();
  void expire_before(offset start);

  // -- leader_index_notices.cpp ---
  [[nodiscard]] std::string topic_name() const;
  // Does nothing while `examined_start_` is the log start. Requires: an index.
  void examine_index();
  void placement_answered(const result<index_answer>& answer);
  void note_index_obstacle(const std::string& obstacle); // empty: there is none

  void start_archiver();
  [[nodiscard]] error no_bucket() const;
  void answer_uploaded(const offset_query& query);
  [[nodiscard]] bool has_eviction_work() const;
  void evict();

  pointer self;
  environment* env_ = nullptr;
  replica_actor replica_;
  log_loan log_;
  std::optional<protocol::partition_leader> leader_;

  protocol::request_id next_id_ = 1;
  std::map<protocol::request_id, open_request> open_;
  std::map<protocol::request_id, waiting_query> waiting_queries_; // until offsets may be told
  std::vector<persistence::frame_input> waiting_;                 // stamped, in order of offset
  size_t waiting_bytes_ = 0;
  tail_cache tail_;
  bool has_tail_readers_ = false; // a consumer has waited at the end since the last upkeep
  std::multimap<instant, ptr<paced_fetch>> paced_fetches_; // by due time
  std::map<node_id, added_replica> added_;                 // by a move
  size_t commits_ = 0;                                     // in flight
  std::optional<error> refusal_;                           // of one of them; acted on when none is left
  std::optional<decltype(change_in_sync_request::partition_epoch)> last_proposed_;
  bool acknowledged_any_ = false;
  bool upkeep_running_ = false;
  std::deque<waiting_deletion> waiting_deletes_;
  std::optional<offset> retention_;        // removes what lies below, once the in-sync replicas have
  std::optional<offset> expiry_;           // likewise, for keys that have expired
  std::optional<topic_config> new_config_; // for the log, which takes no settings beside a writer
  bool upkeep_due_ = false;
  topic_config config_;
  std::shared_ptr<archiver_link> archiver_; // null without a bucket
  bool roll_due_ = false;                   // to make room
  std::shared_ptr<replica_index> index_;    // null without index.keys and index.due
  struct keyed_state {
    protocol::key_requests rules;
    std::map<protocol::request_id, key_request> open = {};
    offset checked_from{0}; // every batch from here on was checked for misplaced keys
  };
  std::unique_ptr<keyed_state> keyed_; // from the first index.keys of this epoch on
  offset due_floor_{0};                // no job below it is retained for its due time
  protocol::request_id retention_question_ = 0;
  instant retention_asked_at_{};
  std::map<protocol::request_id, sweep> sweeps_;
  expiry_finding expired_;
  protocol::request_id placement_question_ = 0;
  offset examined_start_ = no_offset;
  bool has_index_notice_ = false;
  std::optional<compactor> compactor_;
  std::optional<late_sync> late_sync_;
  std::optional<transaction_watch::reporter> reporter_;
  std::optional<leader_offsets::publisher> publisher_;
  std::shared_ptr<replica_meter> meter_;
  bool used_since_upkeep_ = false;
  bool upkeep_requested_ = false; // since the last one, because the log is in use
  bool files_open_ = true; // as far as we know, from an earlier role, too: then an idle upkeep closes them
  deadline_timer timer_;
};

} // namespace pessoa::actors
