// Lets the batches of a producer grow for 2 to 4 ms when its records come without a pause.
//
// With linger.ms = 0, each few records of a steady stream would be a request, a sync and a fetch of their own. A program
// that waits for its records before it sends more would only lose time. It is recognised by a pause at whose end no
// records came; after that, pauses are tried more and more rarely. A cluster that answers slowly gets the longer
// pauses, because fewer requests relieve it.
//
// Pure, and not thread-safe.
#pragma once

#include "schema/seams/clock.hpp"

#include <algorithm>
#include <optional>

namespace pessoa::client {

class send_pacer {
public:
  static constexpr duration pause_min = std::chrono::milliseconds{2}, pause_max = 2 * pause_min;
  static constexpr duration backoff_min = 8 * pause_min, backoff_max = 512 * pause_min;

  // After batches were sent. `unanswered`: the producer's records without a result.
  void sent(instant now, uint64_t unanswered) {
    const bool is_steady = last_sent_ && now - *last_sent_ < 3 * pause() && unanswered > 1;
    last_sent_ = now;
    if (is_steady && !is_pausing(now) && now >= next_try_) pause_end_ = now + pause();
  }
  // A batch was acknowledged so long after it was sent.
  void acknowledged(duration round_trip) {
    round_trip_ += (std::min(round_trip, pause_max) - round_trip_) / 8;
  }
  // While it holds, batches that are not full wait until pause_end().
  [[nodiscard]] bool is_pausing(instant now) const { return now < pause_end_; }
  [[nodiscard]] instant pause_end() const { return pause_end_; }
  // After a pause that made batches wait.
  void resumed(instant now, instant newest_record) {
    if (now - newest_record < pause_min / 4) {
      backoff_ = std::max(backoff_ / 2, backoff_min);
      return;
    }
    next_try_ = now + backoff_;
    backoff_ = std::min(backoff_ * 2, backoff_max);
  }

private:
  [[nodiscard]] duration pause() const { return std::clamp(2 * round_trip_, pause_min, pause_max); }

  duration round_trip_{0}; // a moving average
  std::optional<instant> last_sent_;
  instant pause_end_{}, next_try_{};
  duration backoff_ = backoff_min;
};

} // namespace pessoa::client
