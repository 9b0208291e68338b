// Decides for one queue in the partitions that a node leads: workers' sessions, deliveries, acknowledgements, and the
// stores at the queue's coordinator (docs/internals/protocols/queues.md).
//
// Pure. Each input is preceded by set_time(), and followed by take_effects(). Every request is answered once.
//
// It judges by its newest state, and answers only what a store has confirmed. The coordinator takes stores under the
// newest claim only, so a dispatcher that has a successor confirms nothing.
#pragma once

#include "protocol/queue/queue_partition.hpp"

#include <deque>
#include <set>

namespace pessoa::protocol {

class dispatcher {
public:
  static constexpr duration confirmation_wait_max = std::chrono::seconds{5};
  static constexpr duration report_interval = std::chrono::seconds{1};

  // `cluster` outlives it.
  dispatcher(std::string group, node_id self, const queue_cluster& cluster, const queue_memory& memory,
             instant now);

  void set_time(instant now, timestamp wall);
  // `connection` is not 0, and is never used again after lose_connection().
  void handle(request_id id, const worker_request& asked, uint64_t connection);
  void lose_connection(uint64_t connection);
  void lose_leader(const partition_key& partition);
  void on_outcome(uint64_t task, const std::optional<partition_key>& partition, const task_outcome& outcome);
  // Also does all that is due by now.
  queue_effects take_effects();
  queue_events take_events() { return std::exchange(context_.events, {}); }

  [[nodiscard]] instant next_deadline() const;
  // It has been idle for so long that it may end.
  [[nodiscard]] bool is_finished() const;
  // For operators: why a partition cannot go on. Empty: all can.
  [[nodiscard]] std::string trouble() const;

private:
  struct session {
    int64_t holder = 0;
    int32_t next_epoch = 1;
    std::set<partition_key> partitions;
    std::set<partition_key> refused; // of them, in its last fetch
    std::set<uint64_t> connections;
    std::set<request_id> requests;
    std::shared_ptr<void> charge, partitions_charge;
    std::optional<std::pair<partition_key, offset>>
        last_chance; // a suspect that it has got at the delivery limit
  };
  using session_entry = std::map<std::string, session>::iterator;

  struct open_request {
    std::string worker;
    uint64_t connection = 0;
    duration own_lock{0}; // 0: the queue's
    fetch_limits limits = {};
    std::function<std::shared_ptr<void>(size_t)> reserve = {};
    worker_answer answer = {};
    std::map<partition_key, uint64_t> awaited = {}; // the versions that have to be stored first
    std::set<partition_key> acknowledged = {};      // of those, the ones with acknowledgements
    instant deadline = {};                          // of its wait for records, then for the store
  };

  struct sent_version {
    partition_key partition;
    int64_t claim = 0;
    uint64_t version = 0;
  };

  // -- sessions (dispatcher_sessions.cpp) ---
  queue_error check_session(const worker_request& asked, uint64_t connection);
  void change_partitions(session& worker, const worker_request& asked) const;
  void acknowledge(open_request& request, int64_t holder, const worker_request& asked);
  // Returns whether a partition is refused that was not in the session's last fetch.
  bool claim_partitions(open_request& request, session& worker, const worker_request& asked);
  [[nodiscard]] queue_cluster::leadership look_up(const partition_key& key,
                                                  const worker_request& asked) const;
  void close_session(session_entry which, open_request& closing, bool is_loss);
  void end_session(session_entry which);
  [[nodiscard]] bool is_wanted(const partition_key& key) const;

  // -- dispatcher_retries.cpp ---
  void retry(request_id id, const worker_request& asked);

  // -- requests (dispatcher.cpp) ---
  [[nodiscard]] duration lock_of(const open_request& request) const;
  void serve();
  // Returns whether it has got records.
  bool deliver(open_request& request, session& worker);
  bool holds_last_chance(session& worker);
  void stop_waiting(request_id id);
  void withdraw(open_request& request, const partition_key& key);
  // Takes its deliveries back, and ends its wait for records.
  void cancel_fetch(request_id id);
  void give_up(request_id id);
  void answer_confirmed();
  void answer(request_id id);
  void set_deadline(request_id id, instant at);

  // -- partitions (dispatcher.cpp) ---
  queue_partition* serving(const partition_key& key);
  void add_partition(const partition_key& key, const queue_cluster::leadership& led);
  // `has_news`: it may have records to deliver.
  void changed(const partition_key& key, bool has_news = true);
  void drop(const partition_key& key);
  void tick_partitions();

  // -- the coordinator (dispatcher_stores.cpp) ---
  void store();
  void finish_store(const task_outcome& outcome);
  void report();
  void finish_report(const task_outcome& outcome);
  void apply(const share_settings& settings, const letter_chooser& chooser);
  void end_claims(const std::vector<int64_t>& ended);
  [[nodiscard]] bool is_idle() const;

  node_id self_;
  queue_context context_;
  share_settings settings_;

  std::map<partition_key, queue_partition> partitions_;
  std::set<partition_key> available_; // those that may have records to deliver
  partition_key last_served_;
  instant partitions_due_ = instant::max(); // perhaps too early

  std::map<std::string, session> sessions_;
  std::map<uint64_t, std::set<std::string>> workers_by_connection_;
  std::map<request_id, open_request> requests_;
  std::set<request_id> waiting_, unconfirmed_; // for records, oldest first; for a store
  std::set<std::pair<instant, request_id>> deadlines_;

  std::deque<partition_key> unsent_; // with changes, in the order of their turns
  std::map<partition_key, uint64_t> sent_versions_;
  std::set<partition_key> is_unsent_;
  std::vector<sent_version> storing_;
  uint64_t store_task_ = 0, report_task_ = 0;
  int64_t sequence_ = 0;
  instant store_at_ = {}, report_at_ = {};
  uint64_t reports_from_ =
      0; // nothing is delivered before a report from this task on is answered; 0: no such wait
  instant active_at_;
};

} // namespace pessoa::protocol
