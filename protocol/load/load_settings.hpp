// The times and thresholds of balancing by load. docs/internals/protocols/load.md
#pragma once

#include "schema/seams/clock.hpp"

#include <cstdint>

namespace pessoa::protocol {

struct load_settings {
  duration wait = std::chrono::minutes{5}; // for which a node is overloaded before anything moves
  // A node is overloaded only if it exceeds the mean by so much.
  uint64_t traffic_min = 10U << 20U; // bytes a second
  uint64_t size_min = 1U << 30U;

  [[nodiscard]] duration report_interval() const { return wait / 30; }
  [[nodiscard]] duration average_span() const { return wait * 2 / 5; }
  // A dip that is no longer does not end an overload.
  [[nodiscard]] duration dip_max() const { return wait / 10; }
  // For which a moved leadership or replica stays.
  [[nodiscard]] duration hold() const { return wait * 12; }
  friend bool operator==(const load_settings&, const load_settings&) = default;
};

} // namespace pessoa::protocol
