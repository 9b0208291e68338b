// Time and threads for a program that is also to run in the test kit (docs/testing-your-programs.md). There they are virtual and follow
// from the seed; everywhere else they are the system's.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <stop_token>
#include <type_traits>
#include <utility>

namespace pessoa {

namespace client {
class spawned_thread;
}

// For deadlines. Compare it only with other results of now().
std::chrono::steady_clock::time_point now();
// The date and time, in whole milliseconds.
std::chrono::system_clock::time_point wall_time();
void sleep_for(std::chrono::nanoseconds time);

// As std::jthread: the body may take a std::stop_token, and the destructor requests a stop and joins.
class thread {
public:
  thread() noexcept;
  template <class Body>
  requires std::is_invocable_v<Body&> || std::is_invocable_v<Body&, std::stop_token>
  explicit thread(Body body) : thread() {
    start([shared = std::make_shared<Body>(std::move(body))](const std::stop_token& stop) {
      if constexpr (std::is_invocable_v<Body&, std::stop_token>)
        (*shared)(stop);
      else
        (*shared)();
    });
  }
  thread(thread&& other) noexcept;
  thread& operator=(thread&& other) noexcept;
  ~thread();

  [[nodiscard]] bool joinable() const { return running_ != nullptr; }
  // Does nothing unless it is joinable.
  void join();
  void request_stop() { stop_.request_stop(); }

private:
  void start(std::function<void(const std::stop_token&)> body);

  std::stop_source stop_{std::nostopstate};
  std::unique_ptr<client::spawned_thread> running_;
};

} // namespace pessoa
