// Runs the client's blocking calls in order on another thread, so that Python can interrupt or await them.
//
// Calls are submitted under the GIL. A thread that holds the GIL and sees idle() therefore has the state of these calls
// to itself.
#pragma once

#include "python/native/future.hpp"

#include <condition_variable>
#include <deque>
#include <mutex>

namespace pessoa::python {

class worker {
public:
  // Raises in a fork, which has none of the parent's threads.
  void check_process() const {
    if (process_.left()) raise_error(process_.check().error());
  }
  [[nodiscard]] bool idle() const { return queue_->unfinished.load() == 0; }

  // `call` returns a client::result. It holds no Python object, because it runs and is destroyed without the GIL.
  template <class Call>
  future submit(Call call) {
    using outcome = std::invoke_result_t<Call&>;
    auto promise = std::make_shared<promised<typename outcome::value_type>>();
    post([call = std::move(call), promise](std::atomic<size_t>& unfinished) mutable {
      auto result = [&]() -> outcome {
        try {
          return call();
        } catch (const std::exception& e) {
          return {ec::internal, e.what()};
        }
      }();
      --unfinished; // first, so that the caller finds the worker idle
      promise->set(std::move(result));
    });
    return {std::move(promise)};
  }

private:
  using job = std::function<void(std::atomic<size_t>& unfinished)>;
  struct job_queue {
    std::mutex mutex;
    std::condition_variable changed;
    std::deque<job> jobs;    // under mutex
    bool has_thread = false; // under mutex
    std::atomic<size_t> unfinished{0};
  };

  void post(job added);
  static void run(const std::shared_ptr<job_queue>& queue);

  std::shared_ptr<job_queue> queue_ = std::make_shared<job_queue>();
  client::home_process process_;
};

} // namespace pessoa::python
