// A leader does not keep waiting for a member of the in-sync set to which the network is cut: within seconds it asks the
// controller for a change, or knows that it is cut off itself. One object per node.
#pragma once

#include "actors/routing.hpp"
#include "protocol/partition/partition_leader.hpp"
#include "simulations/world/world.hpp"

#include <map>
#include <optional>
#include <string>
#include <utility>

namespace pessoa::sim {

class cut_check {
public:
  static constexpr const char* name = "cuts_are_noticed";
  static constexpr const char* about = "a leader waits only seconds for a follower to which its link is cut";

  cut_check(world& of, const node_place& node) : world_(of), node_(node) {}

  // After a step of the leader. The node has run without a pause since `resumed`. Returns the violation, if any.
  std::optional<std::string> check(const protocol::partition_leader& leader,
                                   const actors::routing_snapshot& routes, world_time resumed);

private:
  struct wait {
    leader_epoch epoch = no_epoch;
    world_time since = 0, cut_until = 0;
  };

  world& world_;
  const node_place& node_;
  std::map<std::pair<partition_key, node_id>, wait> waits_;
};

} // namespace pessoa::sim
