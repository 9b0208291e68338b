// The other nodes, as one client connection reaches them over RPC: links for forwarding, and the questions for reports.
//
// A connection that is itself a relay reaches none, so a request makes at most one hop.
#pragma once

#include "api/front.hpp"
#include "api/other_nodes.hpp"
#include "node/rpc/elsewhere.hpp"

namespace pessoa::node {

// Extra time for another node's answer, beyond the client's timeout.
inline constexpr duration relay_margin = std::chrono::seconds{5};

class remote_nodes final : public api::other_nodes {
public:
  remote_nodes(api::front& local, std::shared_ptr<elsewhere_by_loop> pool, cluster_id cluster)
      : local_(local), pool_(std::move(pool)), cluster_(cluster) {}

  // Null for this node, and for one that is unknown or down.
  std::shared_ptr<other_node> link_to(node_id node, const actors::routing_snapshot& routes);
  // For calls over such a link.
  elsewhere& sessions();

  kj::Promise<result<api::local_health>> health(node_id node) override;
  kj::Promise<result<std::vector<actors::partition_status>>>
  partition_statuses(node_id node, const std::string& topic) override;
  kj::Promise<result<std::vector<actors::partition_status>>>
  replica_statuses(node_id node, const api::replica_queries& queries) override;
  kj::Promise<result<actors::verified_log>> verify_replica(node_id node, const partition_key& key,
                                                           offset from, offset end) override;
  kj::Promise<result<compaction_progress>> find_compaction_progress(node_id node, const topic_id& topic,
                                                                    metadata_index at_least) override;
  kj::Promise<result<std::shared_ptr<api::bucket_report>>>
  bucket_reports(node_id node, const std::vector<partition_key>& keys) override;

private:
  template <class T, class Call, class Read>
  kj::Promise<result<T>> ask_admin(node_id node, duration timeout, Call call, Read read);

  api::front& local_;
  std::shared_ptr<elsewhere_by_loop> pool_;
  cluster_id cluster_;
  std::shared_ptr<elsewhere> sessions_; // made when first needed
};

// Pipelined: calls on it need not wait for the session's answer.
inline wire::Admin::Client admin_of(wire::Session::Client& session) {
  return session.adminRequest().send().getAdmin();
}

} // namespace pessoa::node
