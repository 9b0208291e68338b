// One life of a worker of a queue that is the real C++ client: its queue engine, and a program that polls with a drawn credit.
//
// It accepts most jobs, releases, rejects or gives back some, and takes longer than the lock for a few.
#pragma once

#include "client/rpc/queue_engine.hpp"
#include "simulations/workload/queue_history.hpp"
#include "simulations/world/client_process.hpp"

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::sim {

// All of it is called outside of all loops.
class native_queue_worker {
public:
  // Requires: the queue exists.
  native_queue_worker(world& of, machine& on, const std::string& name,
                      std::map<std::string, std::string> settings, queue_history& jobs);
  // Like a killed process: without a word to the nodes.
  ~native_queue_worker();

  // Releases its jobs, leaves the queue, and then calls `gone`, inside its loop.
  void close(std::function<void()> gone) { gone_ = std::move(gone); }
  // From now on it accepts everything at once.
  void hurry() { hurries_ = true; }
  // The reason why it is not at rest.
  [[nodiscard]] std::optional<std::string> open() const;

private:
  struct taken_job {
    client::job_ptr job;
    job_id id;
    queue_moment asked, answered, finished = {};
    std::optional<job_verdict> says = {}; // none: it is given back
    world_time due = 0;
  };
  struct poll_moment {
    instant local;
    queue_moment moment;
  };

  void open_queue();
  void poll();
  void take_jobs(size_t count);
  void take(const client::job_ptr& job);
  void finish_due();
  void finish(taken_job taken);
  void settled(const client::delivered_job& job, bool confirmed);
  void note_drained();
  void leave(world_time at_the_latest);

  [[nodiscard]] random_source& random() { return process_.of().random().workload; }

  queue_history& history_;
  client_process process_;
  const size_t credit_;
  std::shared_ptr<client::queue_engine> engine_;
  std::vector<taken_job> running_;
  std::map<const client::delivered_job*, taken_job> unsettled_;
  std::deque<poll_moment> polls_; // every job still to come was asked for after the first
  std::function<void()> gone_;
  bool hurries_ = false;
};

} // namespace pessoa::sim
