// A task for as long as a worker owns it: it is opened again after each failure, and keeps a status.
#pragma once

#include "services/connect/runtime/context.hpp"

namespace pessoa::connect {

// Records failures in a status, and tells the pause before the next attempt.
class attempts {
public:
  attempts(context& shared, std::string subject) : context_(shared), subject_(std::move(subject)) {}

  duration failed(const error& why);
  void succeeded();

  [[nodiscard]] bool failing() const { return failures_ > 0; }
  // The last failure, while it needs a person.
  [[nodiscard]] const std::optional<error>& blockage() const { return blockage_; }

  task_status status;

private:
  context& context_;
  std::string subject_;
  uint32_t failures_ = 0;
  std::optional<error> blockage_;
  instant logged_at_{};
};

class task {
public:
  task(context& shared, const std::string& name)
      : context_(shared), attempts_(shared, "task " + name), name_(name), life_(live()) {}
  virtual ~task() = default;

  // Works for one turn. True when it has ended, after close().
  bool poll() { return (closing_ && !is_open_) || life_.poll(); }
  // It stores what it has read, and ends.
  void close() { closing_ = true; }

  [[nodiscard]] bool closing() const { return closing_; }
  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] const attempts& progress() const { return attempts_; }
  // Records have waited much longer for a commit than they should.
  [[nodiscard]] bool is_behind() const { return behind_at_ && context_.cluster.now() >= *behind_at_; }

protected:
  // One opening. Ends without an error only when the task is closing.
  virtual routine<void> serve() = 0;
  // Renews the gauges of a task that is not open.
  virtual routine<void> measure() { co_return result<void>{}; }

  context& context_;
  attempts attempts_;
  bool is_open_ = false;
  bool stopped_at_bad_record_ = false; // it is not offered again until the worker restarts
  std::optional<instant> behind_at_;

private:
  routine<void> live();

  std::string name_;
  bool closing_ = false;
  routine<void> life_;
};

} // namespace pessoa::connect
