// A thread that runs only while the thread that resumed it waits.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <thread>

namespace pessoa::testkit {

class turn_thread {
public:
  // `body` begins with the first resume(), and must not throw.
  explicit turn_thread(std::function<void()> body);
  // One that has not ended is abandoned: it sleeps until the process ends.
  ~turn_thread();
  turn_thread(const turn_thread&) = delete;
  turn_thread& operator=(const turn_thread&) = delete;

  // Lets it run until it yields or ends. False: it has done neither within `limit`, and still runs.
  [[nodiscard]] bool resume(std::chrono::milliseconds limit);
  // On the thread itself: returns at the next resume().
  void yield();

  [[nodiscard]] bool started() const { return started_; }
  [[nodiscard]] bool ended() const { return started_ && !thread_.joinable(); }

private:
  struct baton;

  std::function<void()> body_;
  std::shared_ptr<baton> baton_; // an abandoned thread keeps it
  std::thread thread_;
  bool started_ = false;
};

} // namespace pessoa::testkit
