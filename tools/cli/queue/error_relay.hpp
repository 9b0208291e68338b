// Passes the error output of jobs on to this process's own, and keeps the end of each job's for its dead letter.
#pragma once

#include "schema/base/result.hpp"
#include "services/program/descriptor.hpp"

#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace pessoa::cli {

// The reading end of one job's pipe. Thread-safe.
class job_errors {
public:
  explicit job_errors(program::owned_descriptor pipe) : pipe_(std::move(pipe)) {}

  [[nodiscard]] int descriptor() const { return pipe_.get(); }
  // Passes on what the pipe has now. Returns false once it has no writer left.
  bool pass_on();
  // The end of all that was written so far, as printable text. Empty if there was nothing but white space.
  std::string tail(size_t bytes_max);

private:
  const program::owned_descriptor pipe_;
  std::mutex mutex_; // for reading the pipe, and for last_
  std::string last_;
};

// Has a thread, which serves each pipe until all its writers have closed it: a job's descendants may outlive the job.
class error_relay {
public:
  struct job_pipe {
    program::owned_descriptor writing_end;
    std::shared_ptr<job_errors> errors;
  };

  // Error of both: internal (no descriptor is left).
  static result<std::unique_ptr<error_relay>> create();
  result<job_pipe> open();

  explicit error_relay(program::owned_descriptor event)
      : event_(std::move(event)), thread_([this] { run(); }) {}
  error_relay(const error_relay&) = delete;
  error_relay& operator=(const error_relay&) = delete;
  // Passes on what the pipes have now.
  ~error_relay();

private:
  void run();

  const program::owned_descriptor event_; // wakes the thread
  std::mutex mutex_;                      // for the next two
  std::vector<std::shared_ptr<job_errors>> added_;
  bool stops_ = false;
  std::thread thread_;
};

} // namespace pessoa::cli
