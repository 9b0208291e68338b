// Limits on a node's resources: messages, timers and files are bounded at any moment, and an idle node holds
// and does next to nothing.
#pragma once

#include "simulations/world/world.hpp"

#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace pessoa::sim {

class resources {
public:
  static constexpr const char* bounded = "resources_are_bounded";
  static constexpr const char* bounded_about = "the messages that wait for an actor, a node's timers and its "
                                               "open files stay below what its settings explain";
  static constexpr const char* rest = "rest_is_quiet";
  static constexpr const char* rest_about =
      "a node without clients takes no steps but those of its upkeep, and closes the files of its logs";

  // Looks once a virtual second, as long as the world runs.
  resources(world& of, node_place& node);

  // Lets nodes come to rest whose clients have gone, and then watches them for a while. Requires: they are up, no faults.
  // `open_max`: how long abandoned transactions may stay open; 0 if there are none.
  static void watch_rest(world& of, const std::vector<std::unique_ptr<resources>>& nodes,
                         world_time open_max);

private:
  void look();
  // Beside other nodes a controller and the links have something to say at any time: there only other actors count.
  void count(const process& ran);
  void judge_rest(world_time span);
  [[nodiscard]] size_t replicas() const;

  world& world_;
  node_place& node_;
  uint64_t steps_ = 0; // of the node, that rest is judged by
};

} // namespace pessoa::sim
