// A connection from another node: first the handshake, then messages. Answers signs of life at once, and
// grants credit as messages are released.
//
// Lives on one loop, in the listener's list. A data connection may go on on a data loop, as another object of this class.
#pragma once

#include "node/peer/credit_ledger.hpp"
#include "node/peer/frame_stream.hpp"
#include "node/peer/remote_incoming_lane.hpp"
#include "node/stream/stream_listener.hpp"

namespace pessoa::node {

class incoming_lane;

// The node that a connection has proven to come from; outlives the connection or dismisses it.
class incoming_owner {
public:
  virtual ~incoming_owner() = default;
  virtual void heard() = 0;
  virtual void took(incoming_lane& from, peer::message what, std::shared_ptr<void> charge) = 0;
  virtual void ended(incoming_lane& which, const error& why) = 0; // the last
  virtual void closed(incoming_lane& which) = 0; // instead, when this node's listener ends it
};

// Decides about a handshake: calls accept, dismiss or, for a directory without a cluster, answer_join; now or
// later.
class doorkeeper {
public:
  virtual ~doorkeeper() = default;
  virtual void greet(incoming_lane& who, const wire::link_hello& hello) = 0;
  virtual void gone(incoming_lane& who) = 0; // it is destroyed
  virtual void turned_away(const std::string& peer, const error& why) = 0;
};

class incoming_lane final : public stream_connection {
public:
  // `door` is where the doorkeeper is found as long as there is one.
  incoming_lane(stream_arrival arrival, std::shared_ptr<doorkeeper*> door, const peer_limits& limits,
                peer_traffic& traffic);
  // A data connection that was accepted on another loop.
  incoming_lane(io_loop& loop, released_stream stream, const peer_limits& limits, peer_traffic& traffic,
                incoming_owner& owner, uint64_t window);
  ~incoming_lane() noexcept(false) override;

  // With `remote` the connection goes on there, and the owner hears only of its end. That requires a call inside greet().
  void accept(incoming_owner& owner, const wire::link_hello& hello, const wire::link_welcome& welcome,
              std::unique_ptr<remote_incoming_lane> remote);
  void answer_join(const wire::link_signal& answer); // link_joined or link_empty
  // Sends the reason as a refusal, and ends. The owner is not told.
  void dismiss(const error& why);
  // It waits for an answer that takes longer than a handshake.
  void allow(duration patience) { wait(patience); }

  kj::Promise<void> run() override;
  void close(error reason) override;
  void check_deadlines() override {}

  [[nodiscard]] uint64_t id() const { return id_; }
  [[nodiscard]] const std::string& peer() const { return peer_; }
  [[nodiscard]] peer::lane lane() const { return lane_; }
  [[nodiscard]] remote_incoming_lane* remote() const { return remote_.get(); }

private:
  void wait(duration patience);
  [[nodiscard]] doorkeeper* door() const { return door_ ? *door_ : nullptr; }
  void open_ledger(uint64_t window);
  kj::Promise<void> hand_over(uint64_t window);
  void refuse(const error& why);
  error take(peer_frame frame);
  error take_signal(const wire::link_signal& signal);
  void end(error why);
  void broken(const kj::Exception& e);
  kj::Promise<void> finish();
  kj::Promise<void> last_words();

  io_loop& loop_;
  const uint64_t id_;
  const std::string peer_;
  const std::unique_ptr<connection_caps::slot> slot_;
  const std::shared_ptr<doorkeeper*> door_; // null on a data loop
  const peer_limits& limits_;
  frame_stream frames_;
  std::shared_ptr<credit_ledger> ledger_; // from acceptance on
  incoming_owner* owner_ = nullptr;
  std::unique_ptr<remote_incoming_lane> remote_;
  kj::Own<kj::PromiseFulfiller<void>> remote_finished_;
  peer::lane lane_ = peer::lane::control;
  bool greeted_ = false, ended_ = false, peer_gone_ = false;
  foreign_protocol spoken_ = foreign_protocol::unknown;
  kj::PromiseFulfillerPair<void> end_ = kj::newPromiseAndFulfiller<void>();
  kj::Promise<void> deadline_ = nullptr, writing_ = nullptr, reading_ = nullptr; // last: they go first
};

} // namespace pessoa::node
