// Leader hints (KIP-951): an answer to Produce or Fetch that sends the client away also names the partition's leader and
// its address, so that the client need not ask for metadata first.
#pragma once

#include "kafka/handlers/handler.hpp"

#include <set>

namespace pessoa::kafka {

// The hints of one answer. It looks at the routes only once a partition needs a hint.
class leader_hints {
public:
  explicit leader_hints(const exchange& x) : exchange_(x) {}

  // Sets `current_leader` of a partition's entry, if the entry's error says that the client's leader or epoch is outdated
  // and this node knows a leader that the client can connect to. `topic` is a name or an id.
  template <class Topic, class Entry>
  void add(const Topic& topic, int32_t partition, Entry& entry) {
    if (!wants_hint(entry.error_code)) return;
    if (auto* route = find(routes().find(topic), partition, entry.error_code)) {
      entry.current_leader.leader_id = route->leader.value();
      entry.current_leader.leader_epoch = route->epoch.value();
    }
  }

  // The address of each leader that add() has named, once.
  template <class Endpoints>
  void write_endpoints(Endpoints& out) const {
    for (auto& broker : brokers_) {
      if (!named_.contains(broker.node)) continue;
      auto& endpoint = out.emplace_back();
      endpoint.node_id = broker.node.value();
      endpoint.host = broker.at.host;
      endpoint.port = broker.at.port;
      if (!broker.rack.empty()) endpoint.rack = broker.rack;
    }
  }

private:
  static bool wants_hint(int16_t error_code);
  const actors::routing_snapshot& routes();
  // Null: no hint.
  const actors::partition_route* find(const actors::topic_route* topic, int32_t partition,
                                      int16_t error_code);

  const exchange& exchange_;
  std::shared_ptr<const actors::routing_snapshot> routes_;
  std::vector<broker_address> brokers_;
  std::set<node_id> named_;
};

} // namespace pessoa::kafka
