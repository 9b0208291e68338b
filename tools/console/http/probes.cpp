#include "tools/console/http/probes.hpp"

namespace pessoa::console {

namespace {

// A probe holds a worker while it waits.
constexpr std::chrono::seconds probe_wait_max{2};

bool is_probe_of(const request& head, std::string_view path) {
  return head.method == "GET" && head.path == path && head.body_bytes == 0U;
}

response probe_response(bool passed) {
  return {passed ? 200 : 503, passed ? "ok\n" : "not ready\n", "text/plain; charset=utf-8"};
}

} // namespace

bool readiness_probe::is_ready() {
  std::unique_lock lock{mutex_};
  if (!latest_.valid() || latest_.wait_for(std::chrono::seconds{0}) == std::future_status::ready)
    latest_ = std::async(std::launch::async, check_).share();
  const auto running = latest_;
  lock.unlock();
  return running.wait_for(probe_wait_max) == std::future_status::ready && running.get();
}

request_handlers with_probes(const request_handlers& service, readiness_probe& probe) {
  const auto answer_head = [next = service.answer_head](const request& head) -> std::optional<response> {
    if (is_probe_of(head, "/livez")) return probe_response(true);
    if (is_probe_of(head, "/readyz")) return std::nullopt;
    return next(head);
  };
  const auto handle = [next = service.handle, &probe](const request& whole) {
    return is_probe_of(whole, "/readyz") ? probe_response(probe.is_ready()) : next(whole);
  };
  return {answer_head, handle, service.restate_error};
}

} // namespace pessoa::console
