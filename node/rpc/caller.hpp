// The client of one connection, shared by its capabilities. Lives as long as the last of them; used only on
// its loop.
#pragma once

#include "api/front.hpp"
#include "node/metrics/request_times.hpp"
#include "node/rpc/listener_address.hpp"
#include "node/rpc/produce_queue.hpp"
#include "node/rpc/remote_nodes.hpp"
#include "node/rpc/rpc_connection.hpp"

#include <functional>
#include <string>

namespace pessoa::node {

// The parts of a node that the RPC protocol needs beside the front.
struct rpc_node {
  cluster_id cluster;
  std::string version;
  std::shared_ptr<elsewhere_by_loop> elsewhere;
  std::function<void(std::function<void()>)> post_to_storage_thread; // drops the work while the node stops
  std::string listener = {}; // the name of the one that the client reached; empty: the default one
  std::shared_ptr<request_times> times = std::make_shared<request_times>();
};

// Answers that may wait in one connection before further fetches are refused.
inline constexpr size_t unread_answers_bytes_max = 16u << 20;

class rpc_caller {
  std::unique_ptr<api::front> front_;

public:
  rpc_caller(rpc_node node, std::shared_ptr<connection_context> connection, std::unique_ptr<api::front> front)
      : front_(std::move(front)), node(std::move(node)), connection(std::move(connection)), to(*front_),
        others(to, this->node.elsewhere, this->node.cluster), held_batches(to) {}

  const rpc_node node;
  const std::shared_ptr<connection_context> connection;
  api::front& to;
  remote_nodes others;
  produce_queue held_batches;
  bool follows_leaders = false;          // as its login said
  instant next_work_at = instant::min(); // until then its quota lets its workers take no records
  // Settles when the newest restoreBatches has passed its batches on, or has ended.
  kj::Promise<void> last_restore = kj::READY_NOW;

  // The node to ask instead of this one about a partition; null when this one answers, even if with an error.
  // Clients that follow leaders do so for their records, and administer through any node.
  std::shared_ptr<other_node> leader_elsewhere(const topic_id& topic, partition_id index,
                                               bool administers = false) {
    if (follows_leaders && !administers) return nullptr;
    auto routes = to.routes();
    auto* partition = routes->find_partition({topic, index});
    return partition != nullptr ? others.link_to(partition->leader, *routes) : nullptr;
  }

  // For calls with large responses. Error: overloaded.
  [[nodiscard]] result<void> check_reads_responses() const {
    if (connection->outgoing_bytes() <= unread_answers_bytes_max) return {};
    return {ec::overloaded, "more than " + std::to_string(unread_answers_bytes_max)
                                + " bytes of responses are unread on this connection"};
  }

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

} // namespace pessoa::node
