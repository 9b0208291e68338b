// Threads that may block. No file or LevelDB call runs anywhere else (docs/internals/architecture.md, Threads).
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>

namespace pessoa {

class thread_pool {
public:
  virtual ~thread_pool() = default;

  // Runs `job` once, later, on a thread that may block; then `done` once, on the same thread. Never runs either inside
  // post(). Jobs of one pool may run side by side and in any order, and other jobs may run between a job and its
  // `done`: the simulator draws the two moments apart, which is what makes races between I/O and actors show.
  // A pool that is destroyed runs or drops what waits; dropping destroys both functions, so a shared object they hold
  // can answer from its destructor. `done` must not block: a job that it posts may wait for its return.
  virtual void post(std::function<void()> job, std::function<void()> done = {}) = 0;

  // For a job that expects more input: blocks until `signal` is notified, for at most `limit`. It may return earlier, and
  // does so at once in a pool without threads.
  virtual void wait(std::condition_variable& /*signal*/, std::unique_lock<std::mutex>& /*lock*/,
                    std::chrono::nanoseconds /*limit*/) {}
};

} // namespace pessoa
