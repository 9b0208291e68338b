// The head of each frame between nodes (docs/internals/protocols/links.md): its kind and sizes, checked before memory
// is allocated.
#pragma once

#include "node/peer/peer_limits.hpp"
#include "schema/base/bytes.hpp"
#include "schema/records/peer_messages.hpp"

namespace pessoa::node {

inline constexpr size_t frame_head_bytes = 24;
inline constexpr size_t signal_bytes_max = 256u << 10; // a handshake that names a thousand nodes is smaller

struct frame_head {
  enum class kind : uint8_t { signal = 1, message = 2 }; // of schema/wire/peer.capnp
  kind what = kind::signal;
  peer::lane lane = peer::lane::control;
  uint32_t message_bytes = 0;    // whole words
  uint32_t batches_bytes = 0;    // behind them
  uint32_t message_checksum = 0; // CRC-32C; batches have their own

  [[nodiscard]] size_t body_bytes() const { return size_t{message_bytes} + batches_bytes; }
  friend bool operator==(const frame_head&, const frame_head&) = default;
};

using frame_head_data = std::array<uint8_t, frame_head_bytes>;
frame_head_data encode_head(const frame_head& head);

// Whether this may be the beginning of a frame; at most the first four bytes decide.
bool is_frame(byte_view first);

// Requires: frame_head_bytes of data.
// Errors: wrong_protocol, unsupported_version, malformed_message (a damaged head), message_too_large.
result<frame_head> decode_head(byte_view data, const peer_limits& limits);

} // namespace pessoa::node
