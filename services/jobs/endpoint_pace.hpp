// How many requests an endpoint gets at a time. A refusal halves their number and begins a pause; each other answer adds one.
#pragma once

#include <algorithm>
#include <chrono>

namespace pessoa::jobs {

class endpoint_pace {
public:
  using clock = std::chrono::steady_clock;

  explicit endpoint_pace(size_t most) : most_(most), window_(most) {}

  [[nodiscard]] size_t allowed(clock::time_point now) const { return now < paused_until_ ? 0 : window_; }

  void note_answer() {
    window_ = std::min(window_ + 1, most_);
    pause_ = {};
  }

  // Refusals during a pause are of requests from before it. Returns a time behind the next try, until which the refused job
  // should stand back, so that one which is always refused does not take every turn.
  clock::time_point note_refusal(clock::time_point now, clock::duration retry_after) {
    if (now >= paused_until_) {
      window_ = std::max<size_t>(window_ / 2, 1);
      pause_ = std::clamp<clock::duration>(2 * pause_, pause_min, pause_max);
    }
    paused_until_ = std::max(paused_until_, now + std::max(pause_, retry_after));
    return paused_until_ + pause_min;
  }

private:
  static constexpr std::chrono::milliseconds pause_min{100}, pause_max{5000};

  size_t most_, window_;
  clock::duration pause_{};
  clock::time_point paused_until_;
};

} // namespace pessoa::jobs
