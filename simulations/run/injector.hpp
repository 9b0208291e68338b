// Carries out faults, heals them at their end, and records both in the story. It draws nothing.
#pragma once

#include "simulations/run/fault.hpp"
#include "simulations/world/world.hpp"

#include <functional>
#include <map>
#include <tuple>
#include <vector>

namespace pessoa::sim {

class injector {
public:
  // A `scripted` fault lasts exactly its span, also beside another one of its kind, and its node starts at the end.
  // After a drawn one the node starts when the run's process supervisor gets to it.
  injector(world& of, bool scripted) : world_(of), began_(of.now()), scripted_(scripted) {}

  // Error: not_found, when the fault has no target; nothing has happened then.
  result<void> apply(const fault& what);
  // All faults were healed at once: their ends are no longer reported.
  void calm() { calm_ = true; }

  // The steps applied, with roles resolved and times counted from the construction.
  [[nodiscard]] const std::vector<timeline_step>& applied() const { return applied_; }

private:
  using nodes = std::vector<node_place*>;

  void end_process(const fault& what, node_place& node);
  void pause(const fault& what, node_place& node);
  void impair_links(const fault& what, node_place& node, const nodes& others);
  void impair_disk(const fault& what, node_place& node);
  void cut_off_bucket(const fault& what, node_place& node);

  // "node 3, leader of t1/0, " and the rest.
  void report(const fault& what, node_place& node, const std::string& rest, node_place* other = nullptr);
  // Schedules the end of the fault, and returns its time. `undo` may be empty, and so may `line`.
  world_time heal_later(const fault& what, const node_place& node, std::string line,
                        std::function<void()> undo, const node_place* other = nullptr);

  world& world_;
  const world_time began_;
  const bool scripted_;
  bool calm_ = false;
  std::vector<timeline_step> applied_;
  std::map<std::tuple<fault_action, const node_place*, const node_place*>, world_time> ends_; // the latest
};

} // namespace pessoa::sim
