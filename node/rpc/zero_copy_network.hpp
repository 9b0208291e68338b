// Cap'n Proto's two-party network, with messages that refer to large buffers instead of copying them.
//
// Cap'n Proto takes an external buffer as a segment, but does not own it, and sends it up to the next word boundary. So a
// message holds its buffers until they are written, and the stream sends zeros in place of the bytes behind them.
//
// Lives on one loop.
#pragma once

#include "schema/base/bytes.hpp"

#include <capnp/rpc-twoparty.h>
#include <kj/function.h>

#include <memory>
#include <vector>

namespace pessoa::node {

using shared_buffers = std::shared_ptr<std::vector<bytes>>;

// Makes the Data values of one message.
class data_writer {
public:
  // Each is a segment, and readers take at most 512 of them.
  static constexpr size_t referenced_bytes_min = 16u << 10, referenced_count_max = 256;

  // Without `buffers` it copies.
  explicit data_writer(shared_buffers buffers = {}) : buffers_(std::move(buffers)) {}

  // For the size of a message's first segment.
  static size_t copied_bytes(const bytes& data) { return can_refer_to(data) ? 0 : data.size(); }
  // Requires: `orphanage` is that of this writer's message.
  [[nodiscard]] capnp::Orphan<capnp::Data> make(capnp::Orphanage orphanage, const bytes& data) const;

private:
  static bool can_refer_to(const bytes& data);

  shared_buffers buffers_;
};

class zero_copy_network final : public capnp::TwoPartyVatNetworkBase {
public:
  // The server's side. `stream` must outlive it.
  zero_copy_network(kj::AsyncIoStream& stream, capnp::ReaderOptions options);
  ~zero_copy_network() noexcept(false);

  // The writer for the message that `init_results` begins by its call of getResults(). It copies if the results do not go to
  // the peer.
  data_writer begin_response(kj::FunctionParam<void()> init_results);

  kj::Promise<void> on_disconnect() { return inner_.onDisconnect(); }
  [[nodiscard]] size_t queued_bytes(); // with those that are being written

  kj::Maybe<kj::Own<Connection>> connect(capnp::rpc::twoparty::VatId::Reader peer) override;
  kj::Promise<kj::Own<Connection>> accept() override;

private:
  class padding_stream;
  class connection;
  class message;

  kj::Own<padding_stream> stream_;
  capnp::TwoPartyVatNetwork inner_;
  shared_buffers* next_buffers_ = nullptr; // within begin_response(), until a message is made
};

} // namespace pessoa::node
