// A cluster on free ports and in a temporary directory, which ends with this object or with this process.
//
// A forked *guardian* starts the nodes, and holds the reading end of a pipe whose writing end only this process has. The
// end of that pipe tells it that the owner has gone, whatever the reason (kill -9 too), and it then removes the nodes and
// the directory. The nodes die with the guardian (PR_SET_PDEATHSIG), should that be killed. No profile of the user changes.
#pragma once

#include "tools/dev/dev_cluster.hpp"
#include "tools/dev/faults/scenario.hpp"

namespace pessoa::dev {

class temporary_cluster {
public:
  // Forks, so the process must have no other thread. Of `wanted` the faults, settings, sites and bucket count.
  temporary_cluster(program::console& term, dev_cluster wanted);
  temporary_cluster(const temporary_cluster&) = delete;
  temporary_cluster& operator=(const temporary_cluster&) = delete;
  // Returns when the nodes and the directory are gone.
  ~temporary_cluster();

  // Returns when the plan's nodes and topics are healthy. Errors: those of start_nodes(), which takes `broken_off`.
  result<void> start(const dev_scenario& plan, int broken_off = -1);

  [[nodiscard]] const dev_cluster& state() const { return state_; }
  // By which programs and `pessoa dev` find the cluster. Requires: it has started.
  [[nodiscard]] program::environment variables() const;
  // False if the guardian was killed, and the nodes with it.
  [[nodiscard]] bool is_alive() const { return state_of(guardian_) != process_state::gone; }

  // This process group ends with the cluster. At most once.
  void kill_at_end(pid_t group) const;
  // The nodes' logs and the timeline of the faults outlast the cluster.
  void keep_logs() { keeps_logs_ = true; }

private:
  program::console& term_;
  dev_cluster state_;
  process guardian_;
  std::string guardian_error_; // empty if it serves
  int alive_ = -1;             // the pipe's writing end
  bool keeps_logs_ = false;
};

} // namespace pessoa::dev
