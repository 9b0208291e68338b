// A node's view of the cluster, taken from its actors' environment.
#pragma once

#include "actors/environment.hpp"
#include "actors/queue/node_queues.hpp"
#include "api/health.hpp"

namespace pessoa::node {

inline api::node_view view_of(const actors::environment& env) {
  const auto disk = env.commits->condition();
  return {env.routes->load(),
          env.self,
          env.metadata_leader.load(),
          env.commits->refusing(),
          env.open_transactions.oldest(),
          env.open_transactions.last_lost(),
          env.time->wall(),
          env.queues != nullptr ? env.queues->troubles() : std::vector<std::string>{},
          env.bucket,
          env.time->now(),
          disk.oldest_write >= env.replica_lag_max ? std::optional{disk.oldest_write} : std::nullopt,
          disk.journal_off,
          env.damage.all(),
          env.removed_nodes_bytes,
          env.notices.current(env.time->now())};
}

} // namespace pessoa::node
