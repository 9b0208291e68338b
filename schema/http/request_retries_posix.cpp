#include "schema/http/request_retries.hpp"
#include "schema/http/s3_messages.hpp"
#include "schema/seams/seams_posix.hpp"

#include <algorithm>
#include <thread>

namespace pessoa {

namespace {

using std::chrono::milliseconds;

constexpr unsigned retry_pauses_max = 5;
constexpr milliseconds first_retry_pause{50}, cancel_check_interval{20}, attempt_time_min{1000};

milliseconds monotonic_time() {
  return std::chrono::floor<milliseconds>(std::chrono::steady_clock::now().time_since_epoch());
}

bool is_worth_repeating(const result<http_response>& answer) {
  if (!answer) return answer.error().code == ec::disconnected;
  if (answer->status < 400) return false;
  const auto refusal = read_s3_refusal(*answer, "");
  return refusal.remedy.empty() && (answer->may_pass() || refusal.is_transient);
}

} // namespace

request_retries::request_retries(std::chrono::seconds time_max, const std::atomic<bool>* cancelled)
    : deadline_(monotonic_time() + time_max), cancelled_(cancelled) {}

std::chrono::seconds request_retries::time_left() const {
  return std::chrono::ceil<std::chrono::seconds>(std::max(deadline_ - monotonic_time(), attempt_time_min));
}

bool request_retries::pause_after(const result<http_response>& answer) {
  if (pauses_ == retry_pauses_max || !is_worth_repeating(answer)) return false;
  milliseconds pause = first_retry_pause * (1U << pauses_++);
  // Requests that were throttled together must not come back together.
  pause += milliseconds{make_system_random()->below(static_cast<uint64_t>(pause.count()) / 2)};
  if (answer) pause = std::max<milliseconds>(pause, answer->retry_after());
  const auto end = monotonic_time() + pause;
  if (end + attempt_time_min > deadline_) return false;
  while (!is_cancelled() && monotonic_time() < end)
    std::this_thread::sleep_for(cancel_check_interval);
  return !is_cancelled();
}

} // namespace pessoa
