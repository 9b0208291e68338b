#include "simulations/check/recreation_check.hpp"

#include "actors/environment.hpp"
#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::sim {

recreation_check::recreation_check(world& of) : world_(of) {
  of.after_step.emplace_back([this](process& stepped) {
    for (auto& node : world_.nodes()) {
      if (node.life() != &stepped || !node.ready()) continue;
      if (const auto routes = node.environment()->routes->load()) look(*routes);
    }
  });
}

void recreation_check::look(const actors::routing_snapshot& routes) {
  if (routes.index <= newest_) return; // a node that lags shows the past
  newest_ = routes.index;
  for (const auto& [id, topic] : routes.topics) {
    auto& known = epochs_[topic->name];
    known.resize(std::max(known.size(), topic->partitions.size()), no_epoch);
    for (size_t i = 0; i < topic->partitions.size(); ++i) {
      const auto epoch = topic->partitions[i].epoch;
      if (epoch < known[i])
        return world_.fail(name,
                           joined(topic->name, "[", i, "] has leader epoch ", epoch, ", and had ", known[i]));
      known[i] = epoch;
    }
  }
}

} // namespace pessoa::sim
