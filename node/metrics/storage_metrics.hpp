// The series of the data directory and of the cluster: commits, syncs, free space, recovery, health.
#pragma once

#include "actors/environment.hpp"
#include "node/metrics/node_metrics.hpp"

namespace pessoa::node {

// pessoa_storage_...
metric_handles storage_metrics(metrics_registry& registry, const actors::environment& env);
// pessoa_storage_page_cache_...; all are 0 without a cache.
metric_handles page_cache_metrics(metrics_registry& registry, const persistence::page_cache* cache);

// The work of recovery at the start.
struct recovery_figures {
  duration took{0};
  uint64_t bytes_read = 0; // all of them: logs, indexes, journal, identity
};
// pessoa_storage_recovery_...
metric_handles recovery_metrics(metrics_registry& registry, const recovery_figures& figures);

// pessoa_cluster_...
metric_handles health_metrics(metrics_registry& registry, const actors::environment& env);

} // namespace pessoa::node
