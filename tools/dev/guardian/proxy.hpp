// The proxies in front of the nodes of a cluster with --faults, on a thread of their own. Any thread may call.
//
// A proxy listens on 127.0.0.1, and its node on the same port of `hidden_host`. Nodes are named by their place.
#pragma once

#include "tools/dev/dev_cluster.hpp"
#include "tools/dev/guardian/proxied_connection.hpp"

#include <list>
#include <map>
#include <mutex>
#include <thread>

namespace pessoa::dev {

// The address that the connections of this node must come from, in network order.
uint32_t source_address_of(int place);

class proxy {
public:
  proxy();
  proxy(const proxy&) = delete;
  proxy& operator=(const proxy&) = delete;
  ~proxy();

  // Listens on the node's ports for clients, peers and Kafka; a port 0 in `at` is replaced. Without `is_plaintext` no
  // acknowledgement can be dropped. Error: address_in_use.
  result<void> open(int place, node_addresses& at, bool is_plaintext);
  // The ports refuse connections, as those of a dead process do.
  void close(int place);
  // They are in force when this returns. The distance stays.
  void set_rules(traffic_rules rules);
  void set_distance(site_distance distance);

private:
  using watcher_factory = std::unique_ptr<ack_watcher> (*)();
  struct listener {
    program::owned_descriptor socket;
    uint16_t port = 0;
    watcher_factory watch = nullptr;
  };

  void run();
  void accept_from(int place, const listener& at);
  void wake() const;

  std::mutex mutex_;
  std::map<int, std::vector<listener>> listeners_;
  traffic_rules rules_;
  bool stopping_ = false;

  std::list<proxied_connection> connections_; // the thread's own
  program::owned_descriptor wake_;            // an eventfd
  std::thread thread_;
};

} // namespace pessoa::dev
