#include "services/connect/command/call_thread.hpp"

#include <condition_variable>

namespace pessoa::connect {

struct call_thread::queue {
  std::mutex mutex;
  std::condition_variable changed;
  std::deque<std::function<void()>> calls;
  bool closed = false, ended = false;

  // Empty at the end.
  std::function<void()> next() {
    std::unique_lock lock{mutex};
    changed.wait(lock, [this] { return closed || !calls.empty(); });
    if (calls.empty()) {
      ended = true;
      changed.notify_all();
      return {};
    }
    auto call = std::move(calls.front());
    calls.pop_front();
    return call;
  }
};

call_thread::call_thread()
    : queue_(std::make_shared<queue>()), thread_([shared = queue_] {
        while (const auto call = shared->next())
          call();
      }) {}

call_thread::~call_thread() {
  std::unique_lock lock{queue_->mutex};
  queue_->closed = true;
  queue_->changed.notify_all();
  const bool ended =
      queue_->changed.wait_for(lock, std::chrono::seconds{2}, [this] { return queue_->ended; });
  lock.unlock();
  ended ? thread_.join() : thread_.detach();
}

void call_thread::post(std::function<void()> call) {
  {
    const std::lock_guard lock{queue_->mutex};
    queue_->calls.push_back(std::move(call));
  }
  queue_->changed.notify_one();
}

} // namespace pessoa::connect
