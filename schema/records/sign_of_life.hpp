// The object with which a node shows that it runs (protocol/archive/sign_of_life.hpp).
#pragma once

#include "schema/ids.hpp"
#include "schema/seams/clock.hpp"

#include <algorithm>
#include <chrono>
#include <map>

namespace pessoa {

// Some stores take only one write a second to a key.
inline constexpr duration sign_interval_min = std::chrono::seconds{1},
                          sign_interval_max = std::chrono::seconds{15};

struct sign_of_life {
  cluster_id cluster;
  node_id node{-1};
  uint64_t nonce = 0; // another one with each renewal, also after a restart
  duration interval = sign_interval_max;
  // The ends of the newest objects of the partitions that the node leads. Nothing else tells a partition whose objects and
  // receipt are all gone from one that never had any. Not sent to clients.
  std::map<partition_key, offset> uploaded = {};

  // If it stays the same for so long, its node has stopped: one renewal may fail, and the next be slow.
  [[nodiscard]] duration silence() const {
    return 2 * std::clamp(interval, sign_interval_min, sign_interval_max) + std::chrono::seconds{2};
  }
  friend bool operator==(const sign_of_life&, const sign_of_life&) = default;
};

} // namespace pessoa
