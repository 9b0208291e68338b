// The features of a run: workloads, operations and faults that took effect in it, and were not merely drawn.
#pragma once

#include "simulations/world/world.hpp"

#include <map>
#include <set>
#include <string>
#include <vector>

namespace pessoa::sim {

// All that a mixed scenario can show.
const std::vector<std::string>& feature_names();

// Finds the operations in the nodes' metadata. It only reads, so it changes no trace.
class operations_watch {
public:
  // Lives as long as the world runs.
  explicit operations_watch(world& of);

  [[nodiscard]] const std::set<std::string>& seen() const { return seen_; }

private:
  void look(const node_place& node);

  world_time looked_ = 0;
  std::map<std::string, topic_id> topic_ids_; // the first one of each name
  std::set<std::string> seen_;
};

} // namespace pessoa::sim
