// Ctrl-C, SIGTERM, and a reader of stdout that went away: noticed at once, wherever a command waits.
#pragma once

#include "services/program/console.hpp"

#include <atomic>
#include <chrono>
#include <functional>
#include <optional>
#include <thread>

namespace pessoa::program {

// Catches SIGINT and SIGTERM for as long as it lives. One at a time in a process. A second signal ends the process at
// once, as people expect of a second Ctrl-C.
class interrupts {
public:
  // With the token of a part (console::stop_token()), it catches nothing, and takes the request to stop for SIGTERM.
  explicit interrupts(std::stop_token of_part);
  interrupts() : interrupts(std::stop_token{}) {}
  interrupts(const interrupts&) = delete;
  interrupts& operator=(const interrupts&) = delete;
  ~interrupts();

  [[nodiscard]] int signal() const; // 0: none yet
  [[nodiscard]] bool raised() const { return signal() != 0; }
  // Readable once a signal came; for poll().
  [[nodiscard]] int descriptor() const { return pipe_[0]; }
  // Waits; false when a signal broke the wait off.
  [[nodiscard]] bool wait_for(std::chrono::nanoseconds time) const;

private:
  int pipe_[2];
  std::stop_token of_part_;
  std::optional<std::stop_callback<std::function<void()>>> on_stop_;
};

// A thread that calls `ended` once, when a signal came or (if `output` is not -1) the reader of that pipe went away. It
// first waits for `grace`, and calls nothing if it is destroyed meanwhile.
class end_watch {
public:
  end_watch(const interrupts& signals, int output, std::function<void()> ended,
            std::chrono::milliseconds grace = {});
  end_watch(const end_watch&) = delete;
  end_watch& operator=(const end_watch&) = delete;
  ~end_watch();

private:
  int stop_; // an eventfd
  std::thread thread_;
};

// For a command with nothing to finish: a signal ends the process if it is still waiting for the cluster after half a second.
[[nodiscard]] end_watch exit_soon_after_signal(const interrupts& signals);

// Calls `give_up` if it still watches 5 s after SIGTERM, whose sender cannot be expected to repeat it as people do with Ctrl-C.
class termination_watch {
public:
  termination_watch(const interrupts& signals, std::function<void()> give_up);

  // Ends the watch, and returns whether it has called.
  bool finish();

private:
  bool has_called_ = false;
  std::optional<end_watch> watch_;
};

} // namespace pessoa::program
