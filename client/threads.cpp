#include "pessoa/threads.hpp"

#include "client/runtime.hpp"

namespace pessoa {

std::chrono::steady_clock::time_point now() {
  return std::chrono::steady_clock::time_point{client::current_runtime().time().now().time_since_epoch()};
}

std::chrono::system_clock::time_point wall_time() {
  return std::chrono::system_clock::time_point{
      std::chrono::milliseconds{client::current_runtime().time().wall().value()}};
}

void sleep_for(std::chrono::nanoseconds time) { client::current_runtime().sleep_for(time); }

thread::thread() noexcept = default;
thread::thread(thread&& other) noexcept = default;

thread& thread::operator=(thread&& other) noexcept {
  thread previous{std::move(other)}; // is joined at the end
  std::swap(stop_, previous.stop_);
  std::swap(running_, previous.running_);
  return *this;
}

thread::~thread() {
  request_stop();
  join();
}

void thread::join() {
  if (running_) running_->join();
  running_.reset();
}

void thread::start(std::function<void(const std::stop_token&)> body) {
  stop_ = std::stop_source{};
  running_ =
      client::current_runtime().spawn([body = std::move(body), stop = stop_.get_token()] { body(stop); });
}

} // namespace pessoa
