// How much longer than its interval a task waits for its next commit. Pure.
#pragma once

#include "pessoa/streams/settings.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace pessoa::streams {

// Changes of one key merge within a commit, and the end of a large backlog would wait longer than this delay anyway.
// An interval that the user has chosen holds as it is.
[[nodiscard]] inline std::chrono::milliseconds commit_delay(std::chrono::milliseconds interval, uint64_t lag,
                                                            uint64_t uncommitted_steps) {
  constexpr uint64_t backlog_records_min = 2000;
  static const auto default_interval = settings{}.commit_interval;
  const bool catches_up = lag > std::max(uncommitted_steps, backlog_records_min);
  return std::chrono::milliseconds{catches_up && interval == default_interval ? 900 : 0};
}

} // namespace pessoa::streams
