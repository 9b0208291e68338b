// The traffic and size of each topic on this node, for /metrics. The node's newest report of load bounds the number of series.
#pragma once

#include "actors/environment.hpp"
#include "node/metrics/computed_gauge.hpp"

namespace pessoa::node {

class topic_metrics {
public:
  topic_metrics(const actors::environment& env, metrics_registry& registry)
      : env_(env), registry_(registry) {}

  // Before each scrape, on one thread.
  void update();

private:
  struct topic_series {
    computed_gauge produced, consumed, stored;
  };

  const actors::environment& env_;
  metrics_registry& registry_;
  std::map<std::string, topic_series> shown_;
};

} // namespace pessoa::node
