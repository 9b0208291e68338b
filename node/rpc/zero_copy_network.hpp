// The server's side of Cap'n Proto's two-party network, with messages that refer to large buffers instead of copying them.
//
// Cap'n Proto takes an external buffer as a segment, but does not own it, and counts it up to the next word boundary. So a
// message holds its buffers until they are written, and zeros are sent in place of the bytes behind them.
//
// It frames the messages itself, with far fewer promises than Cap'n Proto's own network. Messages that are sent at the same
// moment share a write.
//
// Lives on one loop.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/limits.hpp"

#include <capnp/rpc-twoparty.h>
#include <kj/function.h>

#include <array>
#include <deque>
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
  // `stream` must outlive it, and must cut its reads as stream_filter does.
  zero_copy_network(kj::AsyncIoStream& stream, capnp::ReaderOptions options);
  ~zero_copy_network() noexcept(false);

  // The writer for the message that `init_results` begins by its call of getResults(). It copies if the results do not go to
  // the peer.
  data_writer begin_response(kj::FunctionParam<void()> init_results);

  // Resolves when Cap'n Proto has let go of the connection, or a write has failed.
  kj::Promise<void> on_disconnect() { return disconnected_.addBranch(); }
  [[nodiscard]] size_t queued_bytes() const { return queued_bytes_; } // with those that are being written

  kj::Maybe<kj::Own<Connection>> connect(capnp::rpc::twoparty::VatId::Reader peer) override;
  kj::Promise<kj::Own<Connection>> accept() override;

private:
  class connection;
  class incoming;
  class outgoing;
  using received = kj::Maybe<kj::Own<capnp::IncomingRpcMessage>>;

  zero_copy_network(kj::AsyncIoStream& stream, capnp::ReaderOptions options,
                    kj::PromiseFulfillerPair<void> disconnect);
  kj::Promise<received> receive();
  kj::Promise<received> receive_body(size_t table_bytes);
  void send(kj::Own<outgoing> message);
  kj::Promise<void> write_queue();
  kj::Promise<void> shut_down();

  kj::AsyncIoStream& stream_;
  const capnp::ReaderOptions options_;
  kj::ForkedPromise<void> disconnected_;
  kj::Own<kj::PromiseFulfiller<void>> disconnect_;
  bool is_accepted_ = false;
  std::array<capnp::word, rpc_segments_max / 2 + 1> table_{}; // of the message that is being read

  std::deque<kj::Own<outgoing>> queue_; // until they are written
  size_t queued_bytes_ = 0;
  std::vector<uint8_t> tables_;                      // of the write under way
  std::vector<kj::ArrayPtr<const kj::byte>> pieces_; // likewise
  bool is_closed_ = false;                           // for further messages
  kj::Promise<void> writer_ = kj::READY_NOW;         // runs while `queue_` is not empty
  shared_buffers* next_buffers_ = nullptr;           // within begin_response(), until a message is made
};

} // namespace pessoa::node
