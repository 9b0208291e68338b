// Follows the messages of one client connection, to tell which answers acknowledge records.
#pragma once

#include "schema/base/bytes.hpp"

#include <memory>
#include <optional>

namespace pessoa::dev {

// Requests name a topic in one of two ways; the other field is empty.
struct acked_topic {
  std::string name, id;
};

class ack_watcher {
public:
  virtual ~ack_watcher() = default;

  // The size of the message that begins with these bytes; a lower bound while its head is incomplete. None: the bytes are
  // not this protocol.
  [[nodiscard]] virtual std::optional<size_t> message_size(byte_view beginning) const = 0;
  virtual void on_request(byte_view message) = 0;
  // The topics for which this answer says that records are stored.
  virtual std::vector<acked_topic> on_answer(byte_view message) = 0;

protected:
  static constexpr size_t watched_bytes_max = 256u << 20;
};

std::unique_ptr<ack_watcher> watch_kafka_acks();
std::unique_ptr<ack_watcher> watch_rpc_acks();

} // namespace pessoa::dev
