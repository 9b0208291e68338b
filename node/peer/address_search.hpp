// Dials the addresses of the --join list when protocol/forming/join_list.hpp says so, and expects any node of this
// cluster there. The handshake tells both sides where the other is; the link itself is then made as always. On the loop.
#pragma once

#include "node/peer/node_link.hpp"
#include "protocol/forming/join_list.hpp"

namespace pessoa::node {

class address_search {
public:
  using found_function = std::function<void(node_id node, const std::string& address)>;

  // `context` must outlive it.
  address_search(const link_context& context, std::vector<host_port> addresses, found_function found);

  // Every heartbeat. `linked`: the addresses of this node and of those that are up.
  void beat(bool misses_a_node, const std::set<std::string>& linked);
  void stop() { lanes_.clear(); }

private:
  void dial(size_t index);
  void finish(size_t index, bool was_known);

  const link_context& context_;
  const std::vector<host_port> addresses_;
  const found_function found_;
  protocol::join_list schedule_;
  std::map<size_t, std::unique_ptr<outgoing_lane>> lanes_; // by place in the list
};

} // namespace pessoa::node
