// The messages of one connection, for Cap'n Proto's RPC. Checks the node's data before Cap'n Proto reads it: recognises other
// protocols on a wrong port, and refuses messages with an invalid segment table or above the agreed size.
//
// Each call ends with a `Finish` message, which would cost a write here and a wake-up of the node. After results without
// capabilities it frees only an entry of the node's table, so it waits for the next message, for however long.
#pragma once

#include "pessoa/error.hpp"

#include <capnp/serialize-async.h>
#include <kj/async-io.h>

#include <memory>
#include <optional>
#include <string>

namespace pessoa::client {

// The results of the guard; shared with its users.
struct guard_findings {
  uint64_t bytes = 0;         // read so far
  std::optional<error> wrong; // why reading was stopped
};

// Reads Cap'n Proto's framing as it goes by. Pure; feed() may be given any pieces.
class frame_guard {
public:
  explicit frame_guard(size_t message_bytes_max) : message_bytes_max_(message_bytes_max) {}

  // Error: malformed_message, or wrong_protocol when the very first bytes are of another protocol.
  result<void> feed(const uint8_t* data, size_t size);

private:
  result<void> word();
  [[nodiscard]] error foreign(std::string what) const;

  size_t message_bytes_max_;
  bool first_ = true;
  uint8_t word_[8] = {};
  size_t word_bytes_ = 0;
  uint32_t segments_ = 0; // of the message whose table is being read; 0: at its beginning
  uint32_t sizes_read_ = 0;
  uint64_t message_words_ = 0;
  uint64_t body_bytes_ = 0; // still to pass by unread
};

kj::Own<capnp::MessageStream> guard_stream(kj::Own<kj::AsyncIoStream> stream, size_t message_bytes_max,
                                           std::shared_ptr<guard_findings> findings);

} // namespace pessoa::client
