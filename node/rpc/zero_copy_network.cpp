#include "node/rpc/zero_copy_network.hpp"

#include <array>
#include <deque>

namespace pessoa::node {

bool data_writer::can_refer_to(const bytes& data) {
  return data.size() >= referenced_bytes_min
         && reinterpret_cast<uintptr_t>(data.data()) % sizeof(capnp::word) == 0;
}

capnp::Orphan<capnp::Data> data_writer::make(capnp::Orphanage orphanage, const bytes& data) const {
  const capnp::Data::Reader view{data.data(), data.size()};
  if (!buffers_ || buffers_->size() == referenced_count_max || !can_refer_to(data))
    return orphanage.newOrphanCopy(view);
  buffers_->push_back(data);
  return orphanage.referenceExternalData(view);
}

// Cap'n Proto writes messages in their order, with each segment as one piece.
class zero_copy_network::padding_stream final : public kj::AsyncIoStream {
public:
  using piece = kj::ArrayPtr<const kj::byte>;

  explicit padding_stream(kj::AsyncIoStream& inner) : inner_(inner) {}

  void expect(const std::vector<bytes>& buffers) {
    unwritten_.insert(unwritten_.end(), buffers.begin(), buffers.end());
  }

  // Of the write in progress, which Cap'n Proto 1 has taken out of its queue. Always 0 with earlier versions.
  [[nodiscard]] size_t dequeued_bytes() const { return dequeued_bytes_; }

  kj::Promise<void> write(kj::ArrayPtr<const piece> pieces) override {
    if constexpr (CAPNP_VERSION_MAJOR < 1) return write_padded(pieces);
    for (const auto& each : pieces)
      dequeued_bytes_ += each.size();
    return write_padded(pieces).attach(kj::defer([this] { dequeued_bytes_ = 0; }));
  }

  kj::Promise<void> write_padded(kj::ArrayPtr<const piece> pieces) {
    if (unwritten_.empty()) return inner_.write(pieces);
    static constexpr std::array<kj::byte, sizeof(capnp::word)> zeros{};
    kj::Vector<piece> padded;
    std::vector<bytes> held;
    for (const auto& each : pieces) {
      if (unwritten_.empty() || each.begin() != unwritten_.front().data()) {
        padded.add(each);
        continue;
      }
      const auto size = held.emplace_back(std::move(unwritten_.front())).size();
      unwritten_.pop_front();
      padded.add(each.slice(0, size));
      if (size < each.size()) padded.add(zeros.data(), each.size() - size);
    }
    auto written = inner_.write(padded.asPtr());
    return written.attach(kj::mv(padded), std::move(held));
  }

  kj::Promise<void> write(const void* buffer, size_t size) override { return inner_.write(buffer, size); }
  kj::Promise<size_t> tryRead(void* buffer, size_t min_bytes, size_t max_bytes) override {
    return inner_.tryRead(buffer, min_bytes, max_bytes);
  }
  kj::Promise<void> whenWriteDisconnected() override { return inner_.whenWriteDisconnected(); }
  void shutdownWrite() override { inner_.shutdownWrite(); }
  void abortRead() override { inner_.abortRead(); }

private:
  kj::AsyncIoStream& inner_;
  std::deque<bytes> unwritten_; // in the order of their segments
  size_t dequeued_bytes_ = 0;
};

class zero_copy_network::message final : public capnp::OutgoingRpcMessage {
public:
  message(kj::Own<capnp::OutgoingRpcMessage> inner, shared_buffers buffers, padding_stream& stream)
      : buffers_(std::move(buffers)), inner_(kj::mv(inner)), stream_(stream) {}

  capnp::AnyPointer::Builder getBody() override { return inner_->getBody(); }
  size_t sizeInWords() override { return inner_->sizeInWords(); }
  void send() override {
    inner_->send(); // writes in a later turn of the loop
    stream_.expect(*buffers_);
  }

private:
  shared_buffers buffers_;
  kj::Own<capnp::OutgoingRpcMessage> inner_;
  padding_stream& stream_;
};

class zero_copy_network::connection final : public Connection {
public:
  connection(kj::Own<Connection> inner, zero_copy_network& network)
      : inner_(kj::mv(inner)), network_(network) {}

  kj::Own<capnp::OutgoingRpcMessage> newOutgoingMessage(kj::uint first_segment_words) override {
    auto made = inner_->newOutgoingMessage(first_segment_words);
    auto* buffers = std::exchange(network_.next_buffers_, nullptr);
    if (buffers == nullptr) return made;
    *buffers = std::make_shared<std::vector<bytes>>();
    return kj::heap<message>(kj::mv(made), *buffers, *network_.stream_);
  }

  capnp::rpc::twoparty::VatId::Reader getPeerVatId() override { return inner_->getPeerVatId(); }
  kj::Promise<kj::Maybe<kj::Own<capnp::IncomingRpcMessage>>> receiveIncomingMessage() override {
    return inner_->receiveIncomingMessage();
  }
  kj::Promise<void> shutdown() override { return inner_->shutdown(); }

private:
  kj::Own<Connection> inner_;
  zero_copy_network& network_;
};

zero_copy_network::zero_copy_network(kj::AsyncIoStream& stream, capnp::ReaderOptions options)
    : stream_(kj::heap<padding_stream>(stream)),
      inner_(*stream_, capnp::rpc::twoparty::Side::SERVER, options) {}

zero_copy_network::~zero_copy_network() noexcept(false) = default;

size_t zero_copy_network::queued_bytes() { return inner_.getCurrentQueueSize() + stream_->dequeued_bytes(); }

data_writer zero_copy_network::begin_response(kj::FunctionParam<void()> init_results) {
  shared_buffers buffers;
  next_buffers_ = &buffers;
  KJ_DEFER(next_buffers_ = nullptr);
  init_results();
  return data_writer{std::move(buffers)};
}

// A server does not dial.
kj::Maybe<kj::Own<zero_copy_network::Connection>>
zero_copy_network::connect(capnp::rpc::twoparty::VatId::Reader /*peer*/) {
  return nullptr;
}

kj::Promise<kj::Own<zero_copy_network::Connection>> zero_copy_network::accept() {
  return inner_.accept().then([this](kj::Own<Connection> accepted) -> kj::Own<Connection> {
    return kj::heap<connection>(kj::mv(accepted), *this);
  });
}

} // namespace pessoa::node
