// Asks a guardian for each step when its time has come, and prints what struck. Has a thread of its own.
#pragma once

#include "services/program/console.hpp"
#include "tools/dev/faults/scenario.hpp"

#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>

namespace pessoa::dev {

class timeline_player {
public:
  using step_source = std::function<std::optional<fault_step>()>; // none: no step is left

  // `term` is the player's until finish(). After a step that fails, `signal_command` gets SIGTERM, and SIGKILL 10 s later.
  timeline_player(program::console& term, std::string control_socket, step_source next,
                  void (*signal_command)(int));
  timeline_player(const timeline_player&) = delete;
  timeline_player& operator=(const timeline_player&) = delete;
  ~timeline_player() { (void)finish(); }

  // Begins no further step. Returns how many were played, or the error of the one that failed.
  result<size_t> finish();

private:
  // False if the time came first.
  bool await_finish(std::chrono::steady_clock::time_point until);
  result<size_t> play(program::console& term, const std::string& control_socket, const step_source& next);

  std::mutex mutex_;
  std::condition_variable finishing_changed_;
  bool finishing_ = false;
  result<size_t> outcome_{size_t{0}};
  std::thread thread_;
};

} // namespace pessoa::dev
