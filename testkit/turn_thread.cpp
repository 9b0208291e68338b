#include "testkit/turn_thread.hpp"

#include <condition_variable>
#include <mutex>
#include <utility>

namespace pessoa::testkit {

struct turn_thread::baton {
  enum class holder : uint8_t { resumer, thread, nobody };

  void pass(holder to) {
    {
      const std::lock_guard lock{mutex};
      held_by = to;
    }
    passed.notify_all();
  }

  std::mutex mutex;
  std::condition_variable passed;
  holder held_by = holder::thread;
};

turn_thread::turn_thread(std::function<void()> body)
    : body_(std::move(body)), baton_(std::make_shared<baton>()) {}

turn_thread::~turn_thread() {
  if (thread_.joinable()) thread_.detach();
}

bool turn_thread::resume(std::chrono::milliseconds limit) {
  // Waiting in slices, a process that a debugger has stopped loses one slice and not the whole limit.
  constexpr std::chrono::milliseconds slice{100};
  if (started_) {
    baton_->pass(baton::holder::thread);
  } else {
    thread_ = std::thread{[shared = baton_, body = std::exchange(body_, nullptr)]() mutable {
      body();
      body = nullptr;
      shared->pass(baton::holder::nobody);
    }};
    started_ = true;
  }
  std::unique_lock lock{baton_->mutex};
  while (!baton_->passed.wait_for(lock, slice, [this] { return baton_->held_by != baton::holder::thread; }))
    if ((limit -= slice).count() <= 0) return false;
  if (baton_->held_by == baton::holder::nobody) thread_.join();
  return true;
}

void turn_thread::yield() {
  auto& shared = *baton_;
  shared.pass(baton::holder::resumer);
  std::unique_lock lock{shared.mutex};
  shared.passed.wait(lock, [&shared] { return shared.held_by == baton::holder::thread; });
}

} // namespace pessoa::testkit
