// Limits and times of the links between nodes.
#pragma once

#include "node/stream/connection_caps.hpp"
#include "node/stream/listener_security.hpp"
#include "protocol/liveness/node_liveness.hpp"
#include "schema/limits.hpp"

#include <array>

namespace pessoa::node {

struct peer_limits {
  protocol::liveness_settings liveness;
  // Without an answer on the data connection for so long, the link is made anew. The control connection has the lease.
  duration data_silence_max = std::chrono::seconds{3};
  duration connect_deadline = std::chrono::seconds{1};
  duration handshake_deadline = std::chrono::seconds{1};
  duration redial_min = std::chrono::milliseconds{20}; // after the first attempt, which comes at once
  duration redial_max = std::chrono::milliseconds{500};

  // By lane (control, data). One message: its batches, and room for what is around them.
  std::array<size_t, 2> message_bytes_max{control_message_bytes_max, pessoa::message_bytes_max + (1u << 20)};
  // Bytes sent and not yet released by the receiver. One message may exceed it.
  std::array<size_t, 2> window_bytes{16u << 20, 32u << 20};
  // Waiting for the window or the socket. Above it the link is renewed, and all that was outstanding is lost.
  std::array<size_t, 2> queue_bytes_max{32u << 20, 64u << 20};

  connection_limits connections{1'000, 1'000};                                       // that others make to us
  listener_security security{nullptr, listener_security::admission::secret_holders}; // also for dialling
};

} // namespace pessoa::node
