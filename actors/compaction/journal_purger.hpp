// Decides when the journal is purged, so that it keeps no record for long, whatever has become of the record's topic. Any thread.
//
// It has no timer: the broker, compactors and those who wait drive it with look().
#pragma once

#include "actors/environment.hpp"

#include <mutex>
#include <optional>

namespace pessoa::actors {

class journal_purger {
public:
  static constexpr duration interval = std::chrono::hours{1};

  explicit journal_purger(const environment& env) : env_(env), due_(env.time->now() + interval) {}

  // Has a purge begin within that time, and run without pauses. Returns its number.
  uint64_t request(duration within);
  // Begins a purge that is due, or goes on with one. Never blocks.
  void look();
  // Error: why it cannot be completed at present.
  [[nodiscard]] result<bool> is_complete(uint64_t number) const;

private:
  void run_steps();
  void note_outcome(const result<bool>& has_more);

  const environment& env_;
  mutable std::mutex mutex_;
  instant due_, not_before_ = instant::min();
  uint64_t begun_ = 0, completed_ = 0, hurried_ = 0; // numbers of purges
  bool is_running_ = false;
  std::optional<error> failure_;
  instant failing_since_{};
};

} // namespace pessoa::actors
