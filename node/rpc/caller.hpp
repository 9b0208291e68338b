// The client of one connection, shared by its capabilities. Lives as long as the last of them; used only on
// its loop.
#pragma once

#include "node/front.hpp"
#include "node/rpc/elsewhere.hpp"
#include "node/rpc/produce_queue.hpp"
#include "node/rpc/rpc_connection.hpp"

#include <string>

namespace pessoa::node {

struct rpc_caller {
  rpc_caller(const services& node, std::shared_ptr<connection_context> connection)
      : node(node), connection(std::move(connection)),
        to(node, this->connection->loop(), byte_budget::make(connection_bytes_budget, node.replies)) {}

  const services& node;
  std::shared_ptr<connection_context> connection;
  front to;                 // the actors
  std::string client_id;    // after login
  std::string client = "?"; // the same for logs, quoted

  bool follows_leaders = false; // as its login said
  bool relayed = false;

  // The node to ask instead of this one about a partition; null when this one answers, even if with an error.
  // Clients that follow leaders do so for their records, and administer through any node.
  std::shared_ptr<other_node> leader_elsewhere(const topic_id& topic, partition_id index,
                                               bool administers = false) {
    if (relayed || (follows_leaders && !administers)) return nullptr;
    auto routes = to.routes();
    auto* found = routes->find(topic);
    if (found == nullptr || index.value() < 0
        || static_cast<size_t>(index.value()) >= found->partitions.size())
      return nullptr;
    return link_to(found->partitions[static_cast<size_t>(index.value())].leader, *routes);
  }
  // Null for this node and for an unknown one.
  std::shared_ptr<other_node> link_to(node_id other, const actors::routing_snapshot& routes) {
    auto found = routes.nodes.find(other);
    if (other == to.self() || found == routes.nodes.end() || !found->second.linked || !node.elsewhere)
      return nullptr;
    if (!others) others = node.elsewhere->on(connection->loop(), node.cluster);
    return others->link_to(other, found->second.registration.rpc);
  }
  std::shared_ptr<elsewhere> others; // made when first needed
  produce_queue held_batches{to};

  // Held by a call while it is parked. Error: overloaded.
  using place = std::shared_ptr<void>;
  result<place> park() {
    if (*parked_ >= parked_calls_max)
      return error{ec::overloaded, std::to_string(*parked_)
                                       + " calls are pending on this connection, which is the limit: wait "
                                         "for their responses, or open another connection"};
    ++*parked_;
    return place{nullptr, [count = parked_](void*) { --*count; }};
  }

private:
  std::shared_ptr<size_t> parked_ = std::make_shared<size_t>(0);
};

// Extra time for another node's answer, beyond the client's timeout.
inline constexpr duration relay_margin = std::chrono::seconds{5};

// Answers that may wait in one connection before further fetches are refused.
inline constexpr size_t unread_answers_bytes_max = 16u << 20;

} // namespace pessoa::node
