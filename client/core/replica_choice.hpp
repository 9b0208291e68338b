// The node that a consumer with a rack reads one partition from: the leader, or the follower that the leader has named.
//
// Pure and not thread-safe.
#pragma once

#include "schema/seams/clock.hpp"

#include <cstdint>
#include <optional>

namespace pessoa::client {

struct fetch_target {
  std::optional<int32_t> follower; // none: the leader
  bool names_rack = false;
  friend bool operator==(const fetch_target&, const fetch_target&) = default;
};

class replica_choice {
public:
  // Then the leader is asked again: it may know a better one.
  static constexpr duration lease = std::chrono::minutes{5};
  // After a follower has failed. The leader may not know of that, so it is not told the rack meanwhile.
  static constexpr duration leader_time = std::chrono::seconds{10};
  static constexpr duration connect_max = std::chrono::seconds{1};
  static constexpr duration silence_max = std::chrono::seconds{2}; // beyond the fetch's own wait

  [[nodiscard]] fetch_target target(instant now) const;

  void redirected(int32_t follower, instant now);
  void follower_answered() { connect_until_.reset(); }
  void follower_failed(instant now);
  // There is no connection to the follower. Returns whether it is worth waiting for; otherwise the follower has failed.
  bool awaits_connection(instant now);
  void leader_changed() { follower_.reset(); }
  // Only a leader can check a position, so it serves the first records of a new epoch itself.
  void epoch_changed() { needs_leader_ = true; }
  void leader_answered() { needs_leader_ = false; }

private:
  std::optional<int32_t> follower_;
  instant lease_end_{};
  instant leader_until_{};
  bool needs_leader_ = false;
  // Set from a redirect to a follower's next answer. It is not renewed, so a client that cannot reach followers waits once.
  std::optional<instant> connect_until_;
};

} // namespace pessoa::client
