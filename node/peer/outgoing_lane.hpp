// One of the two connections that this node makes to another: connects, does the handshake, then sends
// messages. Signs of life and credit come back.
//
// Lives on one loop. It never destroys itself, and its owner does not destroy it inside a callback.
#pragma once

#include "node/peer/frame_stream.hpp"

namespace pessoa::node {

// As its link sees it, on whichever loop it runs.
class outgoing_connection {
public:
  virtual ~outgoing_connection() = default;
  [[nodiscard]] virtual const std::optional<wire::link_welcome>& welcome() const = 0; // when ready
  virtual void send_heartbeat(uint64_t number) = 0;                                   // requires: ready
  // From now on no callback is called.
  virtual void abandon() = 0;

  // How long this connection has been silent, counted by its owner.
  duration silence{0};
};

struct send_failure {
  bool is_too_large = false; // the message; otherwise the queue has overflowed, and the link must be renewed
  size_t bytes = 0;          // of the one or the other
};

class outgoing_lane final : public outgoing_connection {
public:
  enum class ending {
    refused,     // no listener at the address
    unreachable, // no connection, or no answer to the handshake in time
    rejected,    // the other side does not want this node, or speaks something else
    broken,      // the connection ended
  };
  struct callbacks {
    std::function<void(const wire::link_welcome&)> ready;
    std::function<void()> heard;                     // from then on: bytes came
    std::function<void(ending, const error&)> ended; // once, the last
  };

  outgoing_lane(io_loop& loop, const peer_limits& limits, peer_traffic& traffic, const host_port& address,
                wire::link_hello hello, callbacks to);
  ~outgoing_lane() noexcept override {}
  KJ_DISALLOW_COPY(outgoing_lane);

  [[nodiscard]] std::optional<send_failure> send(const peer::message& what); // requires: ready
  void flush() { frames_->flush(); }                                         // requires: ready

  [[nodiscard]] const std::optional<wire::link_welcome>& welcome() const override { return welcome_; }
  void send_heartbeat(uint64_t number) override { frames_->push(wire::link_heartbeat{number}); }
  void abandon() override { ended_ = true; }

private:
  kj::Promise<error> greet(kj::Own<kj::AsyncIoStream> stream);
  error take(peer_frame frame);
  error take_first(wire::link_signal& signal);
  void end(ending how, error why);

  io_loop& loop_;
  const peer_limits& limits_;
  peer_traffic& traffic_;
  const wire::link_hello hello_;
  callbacks to_;
  std::optional<wire::link_welcome> welcome_;
  ending how_ = ending::unreachable; // if it ended now
  bool ended_ = false;
  std::unique_ptr<frame_stream> frames_;
  kj::Promise<void> deadline_ = nullptr, writing_ = nullptr, running_ = nullptr; // last: they go first
};

} // namespace pessoa::node
