// The processes of a worker's jobs. Each leads a session of its own, so Ctrl-C does not reach it and its descendants can be
// found. A guardian process kills the sessions when the worker is gone, however it has ended.
//
// Not thread-safe. It collects every child of this process, also the orphans that a container's first process gets.
#pragma once

#include "tools/cli/queue/job_input.hpp"
#include "tools/dev/processes.hpp"

#include <atomic>
#include <span>

namespace pessoa::cli {

// The file that a shell would run for this name. Errors: not_found, invalid_argument (it cannot be run).
result<std::string> find_job_program(const std::string& name, const program::environment& variables);

struct job_exit {
  pid_t process = 0;
  int status = 0, signal = 0; // one of them is 0
  int exec_error = 0;         // an errno: the program has not run
};

class job_processes {
public:
  // Requires: this process has one thread. Error: internal.
  static result<std::unique_ptr<job_processes>> create(std::string path, std::vector<std::string> arguments,
                                                       size_t count_max);
  job_processes(const job_processes&) = delete;
  job_processes& operator=(const job_processes&) = delete;
  ~job_processes();

  // Does not wait for exec. Requires: fewer than `count_max` are not collected, and this thread outlives the process.
  // Error: internal.
  result<pid_t> start(const job_input& input);
  // To its whole session. Requires: it is not collected.
  void send(pid_t process, int signal);
  // One that has ended. The rest of its session is killed, unless it has succeeded without getting a signal from send().
  std::optional<job_exit> collect();

private:
  // In memory that is shared with the guardian, and with a child until its exec.
  struct slot {
    std::atomic<pid_t> session{0}; // 0: free
    std::atomic<int> exec_error{0};
    bool was_signalled = false;
  };

  job_processes(std::string path, std::vector<std::string> arguments, std::span<slot> slots)
      : path_(std::move(path)), arguments_(std::move(arguments)), slots_(slots) {}
  slot* slot_of(pid_t session);
  [[noreturn]] void guard(int worker_lives) const;
  [[noreturn]] void execute(slot& own, const job_input& input, const dev::exec_list& variables,
                            pid_t worker) const;

  std::string path_;
  dev::exec_list arguments_;
  std::span<slot> slots_;
  program::owned_descriptor lives_; // the guardian reads the other end of this pipe
  pid_t guardian_ = 0;
};

} // namespace pessoa::cli
