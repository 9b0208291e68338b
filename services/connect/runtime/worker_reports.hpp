// Tells the cluster how a worker is doing, for a kind of worker that is watched by other means than a connector's status.
#pragma once

#include "services/connect/runtime/task.hpp"

#include <optional>

namespace pessoa::connect {

// All calls come on the worker's thread.
class worker_reports {
public:
  virtual ~worker_reports() = default;

  // Before the worker stores anything else. An error ends it.
  virtual routine<void> prepare() = 0;
  // In each step, with the attempts of its task, or else of its setup. An error ends the worker.
  virtual result<void> poll(const attempts& progress, bool has_task) = 0;
  // Before the worker leaves its group.
  virtual routine<void> finish(std::optional<error> failure) = 0;
};

} // namespace pessoa::connect
