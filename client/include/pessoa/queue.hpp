// Works on a queue, which hands each record of its topics to one of any number of workers.
//
//   auto worker = pessoa::client::queue_worker::create(*cluster, "mail", {"jobs"});
//   worker->process(8, [&](pessoa::client::queue_worker::job job) {
//     pool.run([job] { send(*job->value) ? job.accept() : job.release("the server is busy"); });
//   }).value();
//   worker->close().value();
//
// A record whose acceptance the cluster has confirmed is not handed out again, except by a seek, a retry or a restore. Every
// other record is delivered again, dies, or is counted as expired. So a job can run twice.
//
// The worker renews the lock of each job that it holds, also at a new leader. If its process hangs or is cut off, other workers
// get its jobs after "session.timeout.ms".
//
// A worker is for one thread. Other threads may call stop(), counts(), troubles() and the functions of its jobs.
#pragma once

#include "pessoa/cluster.hpp"
#include "pessoa/record.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::client {

// The jobs of one worker so far, as the cluster has confirmed them.
struct job_counts {
  uint64_t accepted = 0, released = 0, rejected = 0;
  uint64_t lost = 0; // their locks ended first, or their topic was deleted
};

class queue_worker {
public:
  struct state;

  // One delivery of a record. Copies are the same job, and keep the record's bytes alive. The first of accept(), release(),
  // reject() and give_back() counts; none of them blocks. If the last copy goes without one, the job is released.
  class job {
  public:
    const received& operator*() const;
    const received* operator->() const { return &**this; }
    [[nodiscard]] int deliveries() const; // 1 at the first
    // The cluster has refused its renewal, or the worker is closed. Another worker may have it, so stop working on it.
    [[nodiscard]] bool is_lost() const;

    void accept() const;
    // It is delivered again after a delay, or dies at the delivery limit. A dead letter has the first 1,000 bytes of `reason`.
    void release(std::string_view reason = {}) const;
    // It dies at once.
    void reject(std::string_view reason = {}) const;
    // For a job that was not tried: it is delivered again at once, and this delivery does not count.
    void give_back() const;

    struct handle;
    explicit job(std::shared_ptr<handle> shared) : shared_(std::move(shared)) {}

  private:
    std::shared_ptr<handle> shared_;
  };

  // Creates a missing queue as queue_admin::create() does. The queue remembers the topics; without any, the worker takes those
  // that the queue has now. Errors: unknown_topic, not_found (no topics, and no such queue), invalid_argument (the name is a
  // consumer group's, or a topic has the queue's dead letters), invalid_config, denials, timed_out.
  static result<queue_worker> create(const cluster& cluster, std::string_view queue,
                                     std::vector<std::string> topics = {}, const settings& settings = {});
  [[nodiscard]] const std::vector<std::string>& topics() const;

  // Waits up to `timeout`, and returns up to `count` jobs as soon as there are any. Jobs that arrive afterwards wait one second
  // for the next call, and are then given back. Errors: unknown_topic (it was deleted), not_found (the queue was), denials,
  // corrupt_message (those records are released), shutting_down. Further calls go on with what is left. Passing troubles are
  // retried, and troubles() has them.
  result<std::vector<job>> poll(size_t count, std::chrono::milliseconds timeout);
  // Calls `take` with each job, on this thread, while fewer than `credit` are unfinished. Returns after stop(), once all jobs
  // are finished and flush() has returned. Errors: those of poll() and flush(); the jobs in hand stay valid.
  result<void> process(size_t credit, const std::function<void(job)>& take);
  // Ends a poll() or process() that runs, or else the next one.
  void stop();

  // Waits until the cluster has answered for every finished job; counts() then says how. Errors: timed_out, shutting_down.
  result<void> flush(std::chrono::milliseconds timeout = std::chrono::seconds{30});
  // Releases the unfinished jobs, flushes, and leaves the queue. Errors: those of flush(); it is closed all the same. When the
  // last handle and job go, the same happens with a timeout of 5 s.
  result<void> close(std::chrono::milliseconds timeout = std::chrono::seconds{30});

  [[nodiscard]] job_counts counts() const;
  // Why nodes or partitions cannot be reached now, at most last_causes_max; empty when all goes well.
  [[nodiscard]] std::vector<std::string> troubles() const;

  explicit queue_worker(std::shared_ptr<state> shared) : state_(std::move(shared)) {}

private:
  std::shared_ptr<state> state_;
};

} // namespace pessoa::client
