// The process behind a development cluster that serves the control socket, starts nodes and ends faults on time.
//
// The thread of serve() never waits for a node. Each connection has a thread of its own, which may; so `heal` gets through
// while a `stop` waits for a node with a hung disk. The cluster's state is in its profile, which `dev` verbs change too.
#pragma once

#include "tools/dev/guardian/injector.hpp"

#include <future>

namespace pessoa::dev {

class guardian {
public:
  // Of `identity` the name, the directory and `temporary` count. `listener` is its control socket.
  guardian(dev_cluster identity, const program::environment& env, program::owned_descriptor listener);
  // Threads of connections use it until the process ends.
  ~guardian() = delete;

  // Until `quit` is asked for, the socket is removed, or `watched` (-1: none) is readable. On the main thread.
  void serve(int watched);
  // Kills the nodes that it started, and returns the faults as a scenario file. No request is answered afterwards.
  std::string shut_down();

private:
  using lock = std::unique_lock<std::mutex>;

  result<program::json> answer(const program::json& request);
  result<program::json> on_fault(program::json request);
  result<program::json> on_status(const program::json& request);
  result<program::json> on_heal(const program::json& request);
  result<program::json> on_launch(const program::json& request);
  result<program::json> on_release();

  [[nodiscard]] result<size_t> fault_named_in(const program::json& request) const;
  [[nodiscard]] result<dev_cluster> load() const { return load_dev_cluster(store_, identity_.name); }
  void start_due_nodes();
  result<void> await_started(const std::set<int>& ids, bool until_ready);

  const dev_cluster identity_;
  const program::profile_store store_;
  const program::owned_descriptor listener_;
  std::atomic<bool> quitting_{false};

  std::mutex mutex_; // for all below
  node_launcher nodes_;
  injector faults_{nodes_, identity_.bucket()};
  std::vector<std::packaged_task<result<launched_node>()>> launches_; // for the main thread
  std::map<int, result<launched_node>> restarts_;                     // the latest of each node, by id
};

// For a cluster of `dev up`: starts its guardian unless that runs. Requires: the cluster's lock.
result<void> ensure_guardian(const dev_cluster& cluster);

} // namespace pessoa::dev
