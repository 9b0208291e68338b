// librdkafka remembers leader epochs by the name of a topic, and ignores a leader with a lower one. A topic that is created
// again would be out of its reach.
#pragma once

#include "actors/routing.hpp"
#include "simulations/world/world.hpp"

#include <map>
#include <string>
#include <vector>

namespace pessoa::sim {

class recreation_check {
public:
  static constexpr const char* name = "epochs_outlast_topics";
  static constexpr const char* about =
      "a topic that is created again has no leader epoch below that of the deleted topic of its name";

  // Lives as long as the world runs.
  explicit recreation_check(world& of);

private:
  void look(const actors::routing_snapshot& routes);

  world& world_;
  metadata_index newest_{-1};
  std::map<std::string, std::vector<leader_epoch>> epochs_; // by the topic's name, for each partition
};

} // namespace pessoa::sim
