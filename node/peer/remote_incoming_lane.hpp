// An accepted connection that goes on on a data loop. The incoming_lane that did its handshake holds this.
#pragma once

#include "node/peer/delivery_gate.hpp"
#include "node/peer/link_shared.hpp"
#include "node/peer/loop_return.hpp"

namespace pessoa::node {

// The methods are for `home`, and the callbacks come there.
class remote_incoming_lane {
public:
  struct callbacks {
    std::function<void(const error&)> ended; // by itself
    std::function<void()> finished;          // its last words are said
  };

  // `there` must outlive it, and `deliver` must live until stop_delivery() or dismiss().
  remote_incoming_lane(io_loop& home, io_loop& there, std::shared_ptr<link_shared> shared,
                       const word_function& deliver);
  ~remote_incoming_lane();
  KJ_DISALLOW_COPY(remote_incoming_lane);

  // Requires: the stream has left its loop. Once.
  void start(released_stream stream, uint64_t window, callbacks to);
  // Messages wait for this.
  void start_delivery(const actors::peer_identity& from);
  // None is delivered after it has returned. It has no effect before start_delivery().
  void stop_delivery();
  // Delivers no more, sends the reason as a refusal, and ends. Also before start().
  void dismiss(const error& why);
  // Whether bytes have come since the last call.
  [[nodiscard]] bool take_heard();

private:
  class receiver;

  io_loop& there_;
  const std::shared_ptr<loop_return> home_;
  std::shared_ptr<receiver> receiver_;
  bool delivers_ = false;
};

} // namespace pessoa::node
