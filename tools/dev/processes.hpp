// Processes of `pessoa dev`: starting them so that they outlive or die with us, and finding out whether they
// are still running.
//
// A process is its pid and its start time (from /proc/PID/stat): a pid alone may belong to another one by now. A zombie is
// gone.
#pragma once

#include "schema/base/result.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <sys/types.h>
#include <vector>

namespace pessoa::dev {

struct process {
  pid_t pid = 0;
  uint64_t start_time = 0; // clock ticks since boot
  friend bool operator==(const process&, const process&) = default;
};

enum class process_state { up, paused, gone };

process_state state_of(const process& p);
// Of a process that lives now; start time 0 if there is none.
process identify(pid_t pid);
// False when it is gone already.
bool send_signal(const process& p, int signal);
// True once it is paused, or once it is not; false when `patience` ran out. The kernel reports such a
// change only to the parent process, so this polls every millisecond.
bool await_paused(const process& p, bool paused, std::chrono::milliseconds patience);
// True once it is gone; false when `patience` ran out.
bool await_end(const process& p, std::chrono::milliseconds patience);

// Arguments or an environment, as exec takes them.
class exec_list {
public:
  explicit exec_list(std::vector<std::string> texts);
  explicit exec_list(const std::map<std::string, std::string>& variables);
  exec_list(const exec_list&) = delete;
  exec_list& operator=(const exec_list&) = delete;

  [[nodiscard]] char* const* data() const { return pointers_.data(); }

private:
  std::vector<std::string> texts_;
  std::vector<char*> pointers_;
};

struct spawn_request {
  std::vector<std::string> arguments; // the first is the program's path
  std::string log;                    // its stdout and stderr are appended to this file
  bool dies_with_us = false;          // SIGKILL when the thread that started it ends
  std::optional<std::map<std::string, std::string>> variables = {}; // its environment; none: ours
};
// A process in a session of its own, with stdin from /dev/null and no descriptor of ours. Error: internal (fork, log file),
// with the reason.
result<process> spawn(const spawn_request& request);

// Waits until the log of `p`, from `offset` on, contains a whole line that begins with `word`; returns that line. Errors:
// storage_failed (it ended before: the message carries the end of its log), address_in_use (likewise, a node whose port is taken),
// timed_out, shutting_down (`broken_off` became readable).
result<std::string> await_line(const process& p, const std::string& log, size_t offset, std::string_view word,
                               std::chrono::milliseconds patience, int broken_off = -1);

// Of this binary.
std::string own_path();

} // namespace pessoa::dev
