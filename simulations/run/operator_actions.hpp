// An operator who moves partitions, drains nodes and removes them while faults strike. The requests go to the controller
// actor of a node that is up; most answers do not matter, because the checkers watch their effects.
#pragma once

#include "actors/routing.hpp"
#include "schema/records/controller_requests.hpp"
#include "simulations/run/scenario.hpp"
#include "simulations/world/world.hpp"

namespace pessoa::sim {

// Some node has yet to join the cluster.
bool has_empty_node(world& of);
// The node is up, and its controller actor runs.
bool takes_requests(const node_place& node);
// The answer is dropped. Requires: takes_requests(node).
void send_to_controller(node_place& node, controller_request request);

class operator_actions {
public:
  // Lives as long as the world runs.
  operator_actions(world& of, const scenario& what)
      : world_(of), what_(what), random_(of.seed() ^ 0x6f70657261746f72) {}

  // Acts until `calm`; then it undoes drains, pins and settings, and sees its removals through.
  void begin(world_time calm);
  // Requires: the faults are over. Waits until the cluster has settled, and checks that it is balanced and stays quiet.
  void check_settled();

private:
  using routes_ptr = std::shared_ptr<const actors::routing_snapshot>;

  void act();
  void act_at_random(const actors::routing_snapshot& routes);
  void remove_nodes(const actors::routing_snapshot& routes);
  void undo(const actors::routing_snapshot& routes);
  void send(controller_request request);
  // The newest that a node has; null while none is up.
  [[nodiscard]] routes_ptr newest_routes();
  [[nodiscard]] std::optional<std::string> unsettled();
  [[nodiscard]] std::optional<std::string> left_behind(const actors::routing_snapshot& routes);

  world& world_;
  const scenario& what_;
  seeded_random random_;
  world_time calm_ = 0, removal_begins_ = 0;
  std::vector<node_place*> leaving_;
};

} // namespace pessoa::sim
