// Runs a process for each job of a worker, and finishes the job as the process ends.
//
// The thread of run() takes jobs and starts processes. A second one collects and ends processes, and attends to signals.
#pragma once

#include "services/jobs/job_limits.hpp"
#include "services/schemas/record_decoding.hpp"
#include "tools/cli/queue/error_relay.hpp"
#include "tools/cli/queue/job_processes.hpp"
#include "tools/cli/queue/work_signals.hpp"

#include <condition_variable>
#include <mutex>

namespace pessoa::cli {

inline constexpr int rejecting_status = 65; // EX_DATAERR

using jobs::job_limits, jobs::stop_cause;

class job_runner {
public:
  // The references outlive it. `program` is for messages. Without `relay`, no reason has any of a job's error output.
  job_runner(program::console& term, client::queue_worker& worker, job_processes& processes,
             job_inputs inputs, std::string program, job_limits limits,
             const schemas::decoding_setup& decoding, error_relay* relay)
      : term_(term), worker_(worker), processes_(processes), inputs_(std::move(inputs)),
        program_(std::move(program)), limits_(limits), relay_(relay),
        decoding_(decoding, [&term](const std::string& text) { term.warn(text); }) {}

  // Returns when it has stopped and no process is left. A failure outranks any other cause. The caller closes the worker.
  stop_cause run();

  // -- any thread ---
  // Takes no more jobs. Does nothing if it has stopped.
  void stop(stop_cause cause);
  // It waits for jobs, and has none.
  [[nodiscard]] bool is_idle() const;
  // The jobs that the worker had lost when it stopped.
  [[nodiscard]] uint64_t lost_before_stop() const;

private:
  using job = client::queue_worker::job;
  using clock = std::chrono::steady_clock;
  struct running_job {
    job of;
    clock::time_point started;
    std::shared_ptr<job_errors> errors; // null without a relay
    std::optional<clock::time_point> terminated = {};
  };

  void take(const job& next);
  std::optional<client::received> decode(const job& next);
  result<pid_t> start(const job& next, job_input& input); // requires mutex_
  void supervise();
  void tell_of_troubles();
  // These require mutex_.
  void set_cause(stop_cause cause);
  void refuse_to_start(const job& untried, client::error why);
  void finish(const running_job& done, const job_exit& exit);
  void end_overdue_processes();

  program::console& term_;
  client::queue_worker& worker_;
  job_processes& processes_;
  const job_inputs inputs_;
  const std::string program_;
  const job_limits limits_;
  error_relay* const relay_;
  const work_signals signals_;
  schemas::record_decoding decoding_; // the first thread's

  // -- the second thread's ---
  clock::time_point tell_trouble_at_ = clock::time_point::max(); // max: all goes well
  std::string told_trouble_;

  mutable std::mutex mutex_; // for processes_, and all below
  std::condition_variable process_ended_;
  std::map<pid_t, running_job> running_;
  std::optional<stop_cause> cause_;
  int64_t started_ = 0;
  uint64_t lost_before_stop_ = 0;
  bool takes_jobs_ = true, told_of_omission_ = false;
};

} // namespace pessoa::cli
