// The signals of a worker: SIGCHLD, and SIGINT or SIGTERM to stop it.
#pragma once

#include "services/program/descriptor.hpp"

#include <chrono>

namespace pessoa::cli {

// Catches them for as long as it lives. One at a time in a process. As with `interrupts`, a second signal to stop ends the
// process at once; but not one that follows within 100 ms, because `timeout` and other wrappers deliver each signal twice.
class work_signals {
public:
  work_signals();
  work_signals(const work_signals&) = delete;
  work_signals& operator=(const work_signals&) = delete;
  ~work_signals();

  [[nodiscard]] bool is_stop_asked() const;
  // Returns early if a signal or wake() has come since the last call.
  void wait_for(std::chrono::milliseconds time) const;
  void wake() const;

private:
  program::owned_descriptor event_;
};

} // namespace pessoa::cli
