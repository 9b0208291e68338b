// Posts each job of a worker to a URL, and finishes the job by the answer.
//
// The thread of run() takes jobs. Each request in flight has a thread and a connection, which later requests use again.
#pragma once

#include "services/jobs/endpoint_pace.hpp"
#include "services/jobs/job_limits.hpp"
#include "services/jobs/job_request.hpp"
#include "services/program/console.hpp"
#include "services/schemas/record_decoding.hpp"

#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>

namespace pessoa::jobs {

inline constexpr int64_t usual_concurrency = 16, concurrency_max = 1000;
inline constexpr std::chrono::minutes usual_job_timeout{10};

// Adds the URL and the login, and sends the request. It blocks, and is for one thread.
using job_poster = std::function<post_result(http_request)>;

struct url_endpoint {
  std::string queue;
  std::function<job_poster()> make_poster;
  std::string repeat_setting; // how users give the policy for repeated rows
  // About once a second, on the thread of run(). `trouble` is empty if the endpoint takes jobs.
  std::function<void(const std::string& trouble)> report = {};
};

class url_runner {
public:
  // The references outlive it.
  url_runner(program::console& term, const client::cluster& cluster, client::queue_worker& worker,
             url_endpoint to, job_limits limits, const schemas::decoding_setup& decoding);

  // Returns after a signal or stop(), when all requests are answered. The caller closes the worker.
  stop_cause run();

  // -- any thread; as those of a runner of programs ---
  void stop(stop_cause cause);
  [[nodiscard]] bool is_idle() const;
  [[nodiscard]] uint64_t lost_before_stop() const;

private:
  using job = client::queue_worker::job;
  using clock = endpoint_pace::clock;
  struct prepared_job {
    job of;
    http_request request;
    std::string body;
  };
  struct held_job {
    job of;
    std::optional<std::string> reason; // none: it was not delivered
  };

  size_t await_room();
  client::result<void> take(const job& next, const std::function<bool()>& goes_on);
  client::result<std::string> first_topic_id(const client::received& record);
  void post_jobs(const std::stop_token& stop);
  // These require mutex_.
  void set_cause(stop_cause cause);
  void finish(const job& done, const post_result& outcome);
  void let_go(clock::time_point until);

  program::console& term_;
  const client::cluster& cluster_;
  client::queue_worker& worker_;
  const url_endpoint to_;
  const job_limits limits_;
  // -- of the thread of run() ---
  schemas::record_decoding decoding_;
  std::map<std::string, client::topic_info, std::less<>> topics_;

  mutable std::mutex mutex_; // for all below
  std::condition_variable_any has_work_, has_finished_;
  std::deque<prepared_job> waiting_;
  size_t in_flight_ = 0; // with those that wait
  int64_t delivered_ = 0;
  std::multimap<clock::time_point, held_job> held_; // until their Retry-After
  endpoint_pace pace_;
  std::string trouble_;
  std::optional<stop_cause> cause_;
  uint64_t lost_before_stop_ = 0;
  std::vector<std::jthread> threads_;
};

} // namespace pessoa::jobs
