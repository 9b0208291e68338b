// Threads for calls that block: a pool for requests, and one thread for each streamed response. Both are bounded.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <future>
#include <list>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

namespace pessoa::console {

class workers {
public:
  static constexpr size_t streams_max = 32;

  // The pool gets a further thread whenever a job would have to wait.
  explicit workers(size_t pool_size_max) : pool_size_max_(pool_size_max) {}
  ~workers() { stop(); }
  // Waits for the jobs of the pool that run. The others never run, and neither do later ones.
  void stop();

  // The limit of connections bounds the queue: each has at most one job.
  void submit(std::function<void()> job);
  // False if `streams_max` are running.
  bool start_stream(std::function<void()> job);

private:
  void work();

  const size_t pool_size_max_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::function<void()>> queue_;
  size_t idle_count_ = 0;
  bool stopping_ = false;
  std::list<std::future<void>> streams_;
  std::vector<std::jthread> pool_;
};

} // namespace pessoa::console
