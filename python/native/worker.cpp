#include "python/native/worker.hpp"

#include <thread>

namespace pessoa::python {

void worker::post(job added) {
  check_process();
  const std::lock_guard lock{queue_->mutex};
  if (!queue_->has_thread) std::thread{run, queue_}.detach();
  queue_->has_thread = true;
  queue_->jobs.push_back(std::move(added));
  ++queue_->unfinished;
  queue_->changed.notify_one();
}

void worker::run(const std::shared_ptr<job_queue>& queue) {
  // The thread waits a little for the next call, unless its worker is gone.
  constexpr std::chrono::milliseconds linger{200};
  std::unique_lock lock{queue->mutex};
  while (queue->changed.wait_for(lock, linger, [&] { return !queue->jobs.empty(); })) {
    auto next = std::move(queue->jobs.front());
    queue->jobs.pop_front();
    lock.unlock();
    next(queue->unfinished);
    next = nullptr;
    lock.lock();
    if (queue.use_count() == 1 && queue->jobs.empty()) break;
  }
  queue->has_thread = false;
}

} // namespace pessoa::python
