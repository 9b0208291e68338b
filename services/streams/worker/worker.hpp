// One process of an application: a member of its consumer group that runs the tasks it is given.
//
// step() never waits for the network. Time, disk and network come from outside, so the simulator runs it unchanged.
#pragma once

#include "services/streams/worker/reporter.hpp"
#include "services/streams/worker/task_runner.hpp"

namespace pessoa::streams {

struct worker_options {
  std::shared_ptr<const plan> of;
  settings given; // checked, with a log and a state directory
  client::client_config client;
  std::chrono::milliseconds idle_after = default_idle_after;
  size_t steps_per_turn = 2000; // of one task
};

class worker {
public:
  // `disk` outlives it.
  static result<std::unique_ptr<worker>> create(const std::shared_ptr<client::engine>& core,
                                                persistence::storage_env& disk, worker_options options);

  // Returns the outcome when the worker has ended: after stop(), or with an error of run().
  std::optional<result<void>> step();
  // Blocks until the next step has something to do.
  void wait() { cluster_.wait(); }
  // It commits, leaves the group and ends, within ten seconds.
  void stop();

  [[nodiscard]] std::function<void()> waker() const { return cluster_.waker(); }
  [[nodiscard]] metrics current_metrics() const;
  // If it has not, it leaves no report of its end.
  [[nodiscard]] bool was_member() const { return reporter_.was_member(); }

private:
  using task_id = std::pair<size_t, int32_t>; // stage and partition

  worker(const std::shared_ptr<client::engine>& core, state_directory directory, worker_options options);

  routine<void> live();
  void fail(const error& why);
  void follow_group();
  [[nodiscard]] bool holds(const task_id& id) const;
  result<void> take_up(const std::vector<client::group_position>& partitions);
  routine<void> watch_unassigned_inputs();
  void poll_tasks();
  void count_tasks();
  void remove_unused_state();

  cluster_access cluster_;
  state_directory directory_;
  attached<client::group_engine> group_;
  reporter reporter_;
  worker_context context_;
  std::deque<client::group_change> changes_; // the first waits for the tasks that it closes
  std::set<client::topic_partition> held_;
  std::map<task_id, task_runner> tasks_;
  bool joined_ = false;
  std::optional<instant> stop_by_;
  std::optional<error> failure_;
  instant swept_at_;
  routine<void> life_;
};

} // namespace pessoa::streams
