#include "node/rpc/zero_copy_network.hpp"

#include "schema/base/endian.hpp"

#include <capnp/serialize.h>
#include <kj/debug.h>

#include <algorithm>
#include <cstring>
#include <utility>

namespace pessoa::node {

namespace {

// A write's messages are freed together, so it ends with the one that reaches either limit.
constexpr size_t write_bytes_max = 256u << 10, write_messages_max = 64;
// Room beyond a body, so that the stream needs no further read to find the socket empty.
constexpr size_t spare_words = 1;

size_t segment_table_bytes(size_t segments) { return (segments / 2 + 1) * sizeof(capnp::word); }

} // namespace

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

class zero_copy_network::incoming final : public capnp::IncomingRpcMessage {
public:
  incoming(kj::Array<capnp::word> words, capnp::ReaderOptions options)
      : words_(kj::mv(words)), reader_(words_.asPtr(), options) {}

  capnp::AnyPointer::Reader getBody() override { return reader_.getRoot<capnp::AnyPointer>(); }
  size_t sizeInWords() override { return words_.size() - spare_words; }

private:
  kj::Array<capnp::word> words_;
  capnp::FlatArrayMessageReader reader_;
};

// May outlive the network, but is not sent then.
class zero_copy_network::outgoing final : public capnp::OutgoingRpcMessage, public kj::Refcounted {
public:
  outgoing(zero_copy_network& network, kj::uint first_segment_words, shared_buffers buffers)
      : network_(network), buffers_(std::move(buffers)),
        builder_(first_segment_words == 0 ? capnp::SUGGESTED_FIRST_SEGMENT_WORDS : first_segment_words) {}

  capnp::AnyPointer::Builder getBody() override { return builder_.getRoot<capnp::AnyPointer>(); }
  size_t sizeInWords() override { return builder_.sizeInWords(); }
  void send() override {
    const auto words = sizeInWords();
    KJ_REQUIRE(words < network_.options_.traversalLimitInWords, "a message is too large to be sent", words);
    sent_bytes_ = words * sizeof(capnp::word);
    network_.send(kj::addRef(*this));
  }

  [[nodiscard]] size_t sent_bytes() const { return sent_bytes_; }
  size_t table_bytes() { return segment_table_bytes(builder_.getSegmentsForOutput().size()); }

  // Requires: `table` has table_bytes() zeros.
  void frame(uint8_t* table, std::vector<kj::ArrayPtr<const kj::byte>>& pieces) {
    static constexpr std::array<kj::byte, sizeof(capnp::word)> zeros{};
    const auto segments = builder_.getSegmentsForOutput();
    pieces.emplace_back(table, segment_table_bytes(segments.size()));
    store_le(table, static_cast<uint32_t>(segments.size() - 1));
    size_t next_buffer = 0; // the buffers are in the order of their segments
    for (size_t i = 0; i < segments.size(); ++i) {
      store_le(table + 4 * (i + 1), static_cast<uint32_t>(segments[i].size()));
      const auto whole = segments[i].asBytes();
      const bool is_buffer =
          buffers_ && next_buffer < buffers_->size() && (*buffers_)[next_buffer].data() == whole.begin();
      const auto size = is_buffer ? (*buffers_)[next_buffer++].size() : whole.size();
      pieces.emplace_back(whole.begin(), size);
      if (size < whole.size()) pieces.emplace_back(zeros.data(), whole.size() - size);
    }
  }

private:
  zero_copy_network& network_;
  shared_buffers buffers_; // null: it refers to none
  capnp::MallocMessageBuilder builder_;
  size_t sent_bytes_ = 0;
};

class zero_copy_network::connection final : public Connection {
public:
  explicit connection(zero_copy_network& network) : network_(network) {
    peer_.initRoot<capnp::rpc::twoparty::VatId>().setSide(capnp::rpc::twoparty::Side::CLIENT);
  }
  KJ_DISALLOW_COPY(connection);
  ~connection() noexcept(false) { network_.disconnect_->fulfill(); }

  kj::Own<capnp::OutgoingRpcMessage> newOutgoingMessage(kj::uint first_segment_words) override {
    shared_buffers buffers;
    if (auto* wanted = std::exchange(network_.next_buffers_, nullptr))
      buffers = *wanted = std::make_shared<std::vector<bytes>>();
    return kj::refcounted<outgoing>(network_, first_segment_words, std::move(buffers));
  }

  capnp::rpc::twoparty::VatId::Reader getPeerVatId() override {
    return peer_.getRoot<capnp::rpc::twoparty::VatId>();
  }
  kj::Promise<received> receiveIncomingMessage() override {
    return kj::evalNow([this] { return network_.receive(); });
  }
  kj::Promise<void> shutdown() override { return network_.shut_down(); }

private:
  zero_copy_network& network_;
  capnp::MallocMessageBuilder peer_{4};
};

zero_copy_network::zero_copy_network(kj::AsyncIoStream& stream, capnp::ReaderOptions options)
    : zero_copy_network(stream, options, kj::newPromiseAndFulfiller<void>()) {}

zero_copy_network::zero_copy_network(kj::AsyncIoStream& stream, capnp::ReaderOptions options,
                                     kj::PromiseFulfillerPair<void> disconnect)
    : stream_(stream), options_(options), disconnected_(disconnect.promise.fork()),
      disconnect_(kj::mv(disconnect.fulfiller)) {}

zero_copy_network::~zero_copy_network() noexcept(false) = default;

kj::Promise<zero_copy_network::received> zero_copy_network::receive() {
  return stream_.tryRead(table_.data(), sizeof(capnp::word), sizeof table_)
      .then([this](size_t count) -> kj::Promise<received> {
        if (count == 0) return received{};
        return receive_body(count);
      });
}

kj::Promise<zero_copy_network::received> zero_copy_network::receive_body(size_t table_bytes) {
  const auto table = kj::arrayPtr(table_.data(), table_bytes / sizeof(capnp::word));
  KJ_REQUIRE(table_bytes == segment_table_bytes(size_t{load_le<uint32_t>(table.asBytes().begin())} + 1),
             "the stream has not delivered one whole segment table", table_bytes);
  auto words = kj::heapArray<capnp::word>(capnp::expectedSizeInWordsFromPrefix(table) + spare_words);
  std::memcpy(words.asBytes().begin(), table.begin(), table_bytes);
  auto room = words.slice(table.size(), words.size()).asBytes();
  const auto body_bytes = room.size() - spare_words * sizeof(capnp::word);
  return stream_.tryRead(room.begin(), body_bytes, room.size())
      .then([this, body_bytes, words = kj::mv(words)](size_t count) mutable {
        // NOLINTNEXTLINE(bugprone-suspicious-semicolon): the macro ends with a loop, whose body this semicolon is
        KJ_REQUIRE(count == body_bytes, "the stream has not delivered one whole message", count, body_bytes);
        return received{kj::Own<capnp::IncomingRpcMessage>{kj::heap<incoming>(kj::mv(words), options_)}};
      });
}

void zero_copy_network::send(kj::Own<outgoing> message) {
  if (is_closed_) return;
  queued_bytes_ += message->sent_bytes();
  queue_.push_back(kj::mv(message));
  if (queue_.size() > 1) return;
  writer_ = kj::evalLater([this] { return write_queue(); }).eagerlyEvaluate([this](kj::Exception&&) {
    is_closed_ = true;
    disconnect_->fulfill();
  });
}

kj::Promise<void> zero_copy_network::write_queue() {
  size_t count = 0, size = 0, tables_size = 0;
  for (; count < std::min(queue_.size(), write_messages_max) && size < write_bytes_max; ++count) {
    size += queue_[count]->sent_bytes();
    tables_size += queue_[count]->table_bytes();
  }
  tables_.assign(tables_size, 0);
  pieces_.clear();
  for (size_t i = 0, at = 0; i < count; at += queue_[i++]->table_bytes())
    queue_[i]->frame(&tables_[at], pieces_);
  return stream_.write(kj::arrayPtr(pieces_.data(), pieces_.size()).asConst())
      .then([this, count, size]() -> kj::Promise<void> {
        queued_bytes_ -= size;
        for (size_t i = 0; i < count; ++i)
          queue_.pop_front();
        if (queue_.empty()) return kj::READY_NOW;
        return write_queue();
      });
}

kj::Promise<void> zero_copy_network::shut_down() {
  is_closed_ = true;
  return std::exchange(writer_, kj::READY_NOW).then([this] {
    if (queue_.empty()) stream_.shutdownWrite(); // or a write has failed
  });
}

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
  if (std::exchange(is_accepted_, true)) return kj::NEVER_DONE;
  return kj::Own<Connection>{kj::heap<connection>(*this)};
}

} // namespace pessoa::node
