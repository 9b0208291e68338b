#include "kafka/handlers/leader_hints.hpp"

namespace pessoa::kafka {

namespace {

constexpr int16_t not_leader_or_follower = 6, fenced_leader_epoch = 74;

} // namespace

bool leader_hints::wants_hint(int16_t error_code) {
  return error_code == not_leader_or_follower || error_code == fenced_leader_epoch;
}

const actors::routing_snapshot& leader_hints::routes() {
  if (!routes_) {
    routes_ = exchange_.to().routes();
    brokers_ = broker_addresses(exchange_, *routes_);
  }
  return *routes_;
}

const actors::partition_route* leader_hints::find(const actors::topic_route* topic, int32_t partition,
                                                  int16_t error_code) {
  if (!partition_of(topic, partition)) return nullptr;
  const auto& route = topic->partitions[static_cast<size_t>(partition)];
  // Clients follow a hint without a backoff, so a node that has just refused must not name itself.
  if (route.leader == exchange_.to().self() && error_code == not_leader_or_follower) return nullptr;
  if (!is_among(brokers_, route.leader)) return nullptr;
  named_.insert(route.leader);
  return &route;
}

} // namespace pessoa::kafka
