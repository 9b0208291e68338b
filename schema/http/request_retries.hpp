// Decides whether one request to a service of AWS is sent again, and waits before that.
//
// A request is sent six times at most, within about two seconds unless the server asks for more. That outlasts the 5xx answers
// that S3 gives now and then, and a limit of one write a second. A longer outage is left to the caller.
#pragma once

#include "schema/http/http_transport.hpp"

namespace pessoa {

class request_retries {
public:
  // `time_max` is for all attempts and pauses together. A pause ends when `cancelled`, which may be null, becomes true.
  request_retries(std::chrono::seconds time_max, const std::atomic<bool>* cancelled);

  // For the next attempt; at least a second.
  [[nodiscard]] std::chrono::seconds time_left() const;
  // True: the failure may pass, and the pause before the next attempt is over.
  bool pause_after(const result<http_response>& answer);

private:
  [[nodiscard]] bool is_cancelled() const { return cancelled_ != nullptr && *cancelled_; }

  std::chrono::milliseconds deadline_; // on the monotonic clock
  const std::atomic<bool>* cancelled_;
  unsigned pauses_ = 0;
};

} // namespace pessoa
