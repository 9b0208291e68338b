// The series of a node with --bucket.
#pragma once

#include "actors/environment.hpp"
#include "node/metrics/node_metrics.hpp"

namespace pessoa::node {

// pessoa_bucket_... Requires: the node has a bucket.
metric_handles bucket_metrics(metrics_registry& registry, const actors::environment& env);

} // namespace pessoa::node
