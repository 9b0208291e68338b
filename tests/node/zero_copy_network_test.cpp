#include "node/rpc/zero_copy_network.hpp"

#include "tests/node/test_loop.hpp"

#include <capnp/serialize-async.h>
#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::node;

namespace {

// The peer reads nothing until receive().
struct zero_copy_fixture {
  test_loop loop;
  kj::TwoWayPipe pipe = kj::newTwoWayPipe();
  zero_copy_network network{*pipe.ends[0], {}};
  kj::Own<zero_copy_network::Connection> connection = network.accept().wait(loop.scope());

  kj::Own<capnp::OutgoingRpcMessage> response_with(const std::vector<bytes>& values) {
    kj::Own<capnp::OutgoingRpcMessage> message;
    const auto data = network.begin_response([&] { message = connection->newOutgoingMessage(64); });
    auto list = message->getBody().initAs<capnp::List<capnp::Data>>(static_cast<unsigned>(values.size()));
    for (unsigned i = 0; i < list.size(); ++i)
      list.adopt(i, data.make(capnp::Orphanage::getForMessageContaining(list), values[i]));
    return message;
  }
  kj::Own<capnp::MessageReader> receive() { return capnp::readMessage(*pipe.ends[1]).wait(loop.scope()); }
  static capnp::List<capnp::Data>::Reader values_of(capnp::MessageReader& message) {
    return message.getRoot<capnp::AnyPointer>().getAs<capnp::List<capnp::Data>>();
  }
};

} // namespace

TEST_CASE_METHOD(zero_copy_fixture,
                 "zero copy: a buffer lives until it is written, and the bytes behind it are not sent",
                 "[node][rpc]") {
  constexpr size_t size = data_writer::referenced_bytes_min + 3;
  auto buffer = std::make_shared<std::vector<uint8_t>>(size + 5, 's');
  std::fill_n(buffer->begin(), size, 'v');
  const std::weak_ptr watched{buffer};
  response_with({bytes::copy(as_bytes("earlier"))})->send();
  response_with({bytes{buffer, byte_view{*buffer}.first(size)}})->send();
  buffer.reset();
  loop.run();
  CHECK_FALSE(watched.expired());

  CHECK(values_of(*receive())[0].size() == 7);
  auto received = receive();
  const auto value = values_of(*received)[0];
  REQUIRE(value.size() == size);
  CHECK(as_text({value.begin(), size + 5}) == std::string(size, 'v') + std::string(5, '\0'));
  loop.run();
  CHECK(watched.expired());
}

TEST_CASE_METHOD(zero_copy_fixture, "zero copy: responses of one moment share a write", "[node][rpc]") {
  for (int count = 0; count < 3; ++count)
    response_with({bytes::copy(as_bytes("answer"))})->send();
  const auto queued = network.queued_bytes();
  std::vector<uint8_t> received(4096);
  const auto size = pipe.ends[1]->tryRead(received.data(), 1, received.size()).wait(loop.scope());
  CHECK(size == queued + 3 * sizeof(capnp::word)); // with the segment tables
  loop.run();
  CHECK(network.queued_bytes() == 0);
}

TEST_CASE_METHOD(zero_copy_fixture, "zero copy: a failed write ends the connection", "[node][rpc]") {
  auto ended = network.on_disconnect();
  pipe.ends[1] = nullptr;
  CHECK_FALSE(ended.poll(loop.scope()));
  response_with({})->send();
  CHECK(ended.poll(loop.scope()));
}

TEST_CASE_METHOD(zero_copy_fixture, "zero copy: a response that is never sent frees its buffer",
                 "[node][rpc]") {
  auto buffer = std::make_shared<std::vector<uint8_t>>(100'000);
  auto message = response_with({bytes{buffer, *buffer}});
  CHECK(buffer.use_count() == 2);
  message = nullptr;
  CHECK(buffer.use_count() == 1);
}

TEST_CASE_METHOD(zero_copy_fixture, "zero copy: repeated, unaligned and very many buffers arrive intact",
                 "[node][rpc]") {
  std::vector<uint8_t> pattern(30'000);
  for (size_t i = 0; i < pattern.size(); ++i)
    pattern[i] = static_cast<uint8_t>(i % 251);
  const auto whole = bytes::take(pattern);
  std::vector<bytes> values;
  values.reserve(1200);
  for (size_t i = 0; i < 1200; ++i)
    values.push_back(whole.slice(i % 2 * 3, 20'000 + i));
  response_with(values)->send();
  auto received = receive();
  const auto list = values_of(*received);
  REQUIRE(list.size() == values.size());
  for (unsigned i = 0; i < list.size(); ++i)
    REQUIRE(same_bytes({list[i].begin(), list[i].size()}, values[i]));
}

TEST_CASE_METHOD(zero_copy_fixture, "zero copy: results that do not go to the peer are copied",
                 "[node][rpc]") {
  const auto data = network.begin_response([] {});
  const auto value = bytes::take(std::vector<uint8_t>(100'000));
  capnp::MallocMessageBuilder local;
  CHECK(data.make(local.getOrphanage(), value).getReader().begin() != value.data());
}
