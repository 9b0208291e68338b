// The routes /livez and /readyz, for load balancers and orchestrators.
//
// Their callers have no login and name the server as they like, so these routes precede all guards, and their answers
// tell nothing but the status.
#pragma once

#include "tools/console/http/request_handlers.hpp"

#include <future>
#include <mutex>

namespace pessoa::console {

// Thread-safe. The destructor waits for a check that is running.
class readiness_probe {
public:
  // `check` may block. It runs only on demand, and never twice at a time.
  explicit readiness_probe(std::function<bool()> check) : check_(std::move(check)) {}

  // Starts a check or joins the running one. False if the check fails, or takes more than two seconds.
  bool is_ready();

private:
  const std::function<bool()> check_;
  std::mutex mutex_;
  std::shared_future<bool> latest_;
};

// `probe` must outlive every call of the result's `handle`.
request_handlers with_probes(const request_handlers& service, readiness_probe& probe);

} // namespace pessoa::console
