// One connector in one process: a member of the connector's group that runs the tasks it is given.
//
// step() waits neither for the network nor for the connector. Time, threads and network come from outside, so the simulator runs it
// unchanged.
#pragma once

#include "client/rpc/table_passes.hpp"
#include "services/connect/runtime/cut_placement.hpp"
#include "services/connect/runtime/sink_runner.hpp"
#include "services/connect/runtime/worker_reports.hpp"

namespace pessoa::connect {

class worker {
public:
  // `calls` outlives it.
  worker(const std::shared_ptr<client::engine>& core, call_queue& calls, const worker_options& options);
  worker(const worker&) = delete;
  worker& operator=(const worker&) = delete;
  ~worker();

  // Returns the outcome when the worker has ended: after stop(), or when its settings do not fit; with -e also when it has
  // caught up or is blocked.
  std::optional<result<void>> step();
  // Blocks until the next step has something to do.
  void wait() { cluster_.wait(); }
  // It commits, leaves the group and ends, within ten seconds.
  void stop();

  [[nodiscard]] std::function<void()> waker() const { return cluster_.waker(); }
  [[nodiscard]] metrics current_metrics() const;
  [[nodiscard]] bool has_joined() const { return joined_; }

private:
  struct published {
    task_status status;
    instant at;
  };

  routine<void> live();
  routine<void> set_up();
  routine<void> catch_up();
  routine<void> stand_by();
  void fail(const error& why);
  void follow_group();
  void log_task_count(size_t count) const;
  [[nodiscard]] std::vector<client::topic_partition> find_misplaced_tasks() const;
  void run_placed_tasks();
  void poll_tasks();
  routine<void> follow_inputs();
  routine<std::set<client::topic_partition>> find_input_partitions();
  void run_staged_tasks(const std::set<client::topic_partition>& wanted);
  routine<void> watch();
  routine<bool> all_caught_up();
  routine<bool> move_outdated_ends();
  routine<bool> has_owner_committed();
  void report();
  routine<void> keep_publishing();
  routine<void> publish();

  client::cluster_access cluster_;
  client::attached<client::group_engine> group_;
  context context_;
  attempts setup_;
  std::unique_ptr<worker_reports> reports_; // may be null
  std::shared_ptr<sink_share> sink_ = std::make_shared<sink_share>();
  std::vector<client::table_pass> passes_;   // with -e: over the inputs that may still lack keys
  std::deque<client::group_change> changes_; // the first waits for the tasks that it closes
  std::map<client::topic_partition, std::unique_ptr<task>> tasks_;
  std::map<std::string, published> published_;
  std::optional<cut_placement> placement_; // of a stepping sink
  stored_state state_at_start_;
  bool joined_ = false;
  std::optional<instant> stop_by_;
  std::optional<error> failure_;
  std::optional<routine<void>> inputs_; // while this worker has all partitions of a staged sink
  routine<void> life_, publishing_;
};

} // namespace pessoa::connect
