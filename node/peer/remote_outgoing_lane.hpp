// An outgoing_lane on a data loop, as its link holds it. Messages reach it without passing the link's loop.
#pragma once

#include "node/peer/link_shared.hpp"
#include "node/peer/loop_return.hpp"
#include "node/peer/outgoing_lane.hpp"

namespace pessoa::node {

// From any thread. The message is dropped unless the node's data lane is published.
void send_on_data_loop(link_shared& shared, node_id to, peer::message what);

class remote_outgoing_lane final : public outgoing_connection {
public:
  // Called on `home`, as are the methods.
  struct callbacks {
    std::function<void(const wire::link_welcome&)> ready;
    std::function<void(outgoing_lane::ending, const error&)> ended; // once, the last
    std::function<void(const send_failure&)> not_sent;
  };

  // `there` must outlive it.
  remote_outgoing_lane(io_loop& home, io_loop& there, std::shared_ptr<link_shared> shared,
                       const host_port& address, const wire::link_hello& hello, callbacks to);
  ~remote_outgoing_lane() override;
  KJ_DISALLOW_COPY(remote_outgoing_lane);

  // Lets send_on_data_loop() find it, until it is abandoned. Requires: ready.
  void publish();
  // Whether bytes have come since the last call.
  [[nodiscard]] bool take_heard();

  [[nodiscard]] const std::optional<wire::link_welcome>& welcome() const override { return welcome_; }
  void send_heartbeat(uint64_t number) override;
  void abandon() override;

private:
  void connect(const host_port& address, const wire::link_hello& hello);

  io_loop& there_;
  const std::shared_ptr<link_shared> shared_;
  const node_id node_;
  const callbacks to_;
  const std::shared_ptr<loop_return> home_;
  std::shared_ptr<data_outlet> outlet_; // null: abandoned
  std::optional<wire::link_welcome> welcome_;
  bool is_published_ = false;
};

} // namespace pessoa::node
