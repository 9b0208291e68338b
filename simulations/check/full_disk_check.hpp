// A lack of space never ends a running node, and keeps no replica offline once there is space again.
//
// Only an I/O error in the same life excuses either. A start may fail on a full disk: it is tried again.
#pragma once

#include "simulations/world/world.hpp"

#include <optional>

namespace pessoa::sim {

class full_disk_check {
public:
  static constexpr const char* name = "full_disks_are_survived";
  static constexpr const char* about =
      "without an I/O error no running node ends, and no replica needs a restart after a full disk";

  // Lives as long as the world runs.
  full_disk_check(world& of, node_place& node);

  // Whether the disk has failed an operation in this life for another reason than space.
  [[nodiscard]] bool had_io_error() const { return node_.disk().faults().faults() > errors_before_; }
  // The faults are over: from now on offline replicas must return by themselves.
  void calm() { calm_ = true; }

private:
  void look();
  void look_at_replicas();

  world& world_;
  node_place& node_;
  uint64_t ends_ = 0, errors_before_ = 0, life_ = 0;
  bool was_ready_ = false, calm_ = false;
  std::optional<world_time> offline_since_;
};

} // namespace pessoa::sim
