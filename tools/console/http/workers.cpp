#include "tools/console/http/workers.hpp"

namespace pessoa::console {

void workers::stop() {
  {
    const std::lock_guard lock{mutex_};
    stopping_ = true;
  }
  changed_.notify_all();
  pool_.clear();
}

void workers::submit(std::function<void()> job) {
  const std::lock_guard lock{mutex_};
  if (stopping_) return;
  queue_.push_back(std::move(job));
  if (queue_.size() > idle_count_ && pool_.size() < pool_size_max_) pool_.emplace_back([this] { work(); });
  changed_.notify_one();
}

bool workers::start_stream(std::function<void()> job) {
  const std::lock_guard lock{mutex_};
  std::erase_if(streams_, [](auto& stream) {
    return stream.wait_for(std::chrono::seconds{0}) == std::future_status::ready;
  });
  if (streams_.size() >= streams_max) return false;
  // The future would keep the job's consumer alive.
  streams_.push_back(
      std::async(std::launch::async, [job = std::move(job)]() mutable { std::exchange(job, {})(); }));
  return true;
}

void workers::work() {
  for (;;) {
    std::unique_lock lock{mutex_};
    ++idle_count_;
    changed_.wait(lock, [this] { return stopping_ || !queue_.empty(); });
    --idle_count_;
    if (stopping_) return;
    const auto job = std::move(queue_.front());
    queue_.pop_front();
    lock.unlock();
    job();
  }
}

} // namespace pessoa::console
