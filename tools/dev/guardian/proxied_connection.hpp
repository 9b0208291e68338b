// One connection through a proxy: the caller's socket, the socket to the node, and the bytes between them.
//
// A cut direction delivers neither bytes nor its end until it is healed, as a network that loses packets would. Never blocks.
#pragma once

#include "services/program/descriptor.hpp"
#include "tools/dev/guardian/traffic_rules.hpp"

#include <array>
#include <deque>
#include <netinet/in.h>
#include <poll.h>

namespace pessoa::dev {

class proxied_connection {
public:
  using clock = std::chrono::steady_clock;

  // `caller` and `node` are as in traffic_rules. `watcher` is null where no acknowledgement is ever dropped.
  proxied_connection(program::owned_descriptor accepted, int caller, int node,
                     const sockaddr_in& node_address, std::unique_ptr<ack_watcher> watcher);

  // Appends two entries for poll(), and lowers `wake` to when delayed bytes are due.
  void prepare(const traffic_rules& rules, std::vector<pollfd>& waits, clock::time_point& wake) const;
  // `polled` has those two entries. False once the connection is over.
  bool advance(const traffic_rules& rules, const pollfd* polled);

private:
  struct chunk {
    clock::time_point arrived;
    std::string data; // empty: the end of the stream
    size_t sent = 0;
  };
  // A socket, and the bytes that came from it.
  struct side {
    program::owned_descriptor socket;
    int place = 0;
    std::deque<chunk> queue = {};
    size_t queued_bytes = 0;
    std::string partial = {}; // the beginning of a message, for the watcher
    bool ended = false;       // nothing more is read
    bool aborted = false;     // its end closes both sockets
  };
  static constexpr size_t caller_side = 0, node_side = 1;

  void dial();
  void receive(size_t from, const traffic_rules& rules);
  void watch(size_t from, std::string_view data, const traffic_rules& rules);
  bool deliver(size_t from, const traffic_rules& rules);
  static void enqueue(side& from, std::string_view data);
  static void end(side& from, bool aborted);

  std::array<side, 2> sides_;
  sockaddr_in node_address_;
  std::unique_ptr<ack_watcher> watcher_;
};

} // namespace pessoa::dev
