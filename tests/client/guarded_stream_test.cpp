#include "client/rpc/guarded_stream.hpp"

#include <capnp/message.h>
#include <capnp/rpc.capnp.h>
#include <capnp/serialize-async.h>
#include <capnp/serialize.h>
#include <catch2/catch.hpp>
#include <kj/async-io.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <vector>

namespace pessoa::client::test {

namespace {

using rpc_message = capnp::rpc::Message;

// The client's stream on one end of a pipe, and the node's bytes on the other.
struct guarded_pipe {
  kj::EventLoop loop;
  kj::WaitScope scope{loop};
  kj::TwoWayPipe pipe = kj::newTwoWayPipe();
  kj::Own<capnp::MessageStream> stream =
      guard_stream(kj::mv(pipe.ends[0]), 1U << 20, std::make_shared<guard_findings>());
  kj::AsyncIoStream& node = *pipe.ends[1];

  void receive_return(uint32_t call, unsigned capabilities) {
    capnp::MallocMessageBuilder message;
    auto answer = message.initRoot<rpc_message>().initReturn();
    answer.setAnswerId(call);
    answer.initResults().initCapTable(capabilities);
    auto written = capnp::writeMessage(node, message).eagerlyEvaluate(nullptr);
    stream->readMessage().wait(scope);
    written.wait(scope);
  }

  // The kinds of the messages that reach the node when the client sends this one.
  std::vector<rpc_message::Which> send(capnp::MessageBuilder& message) {
    auto written = stream->writeMessage(message).eagerlyEvaluate(nullptr);
    std::vector<rpc_message::Which> kinds;
    while (!written.poll(scope)) // a pipe has no buffer
      kinds.push_back(capnp::readMessage(node).wait(scope)->getRoot<rpc_message>().which());
    return kinds;
  }

  std::vector<rpc_message::Which> send_finish(uint32_t call, bool cancels) {
    capnp::MallocMessageBuilder message;
    auto finish = message.initRoot<rpc_message>().initFinish();
    finish.setQuestionId(call);
    finish.setReleaseResultCaps(cancels);
    return send(message);
  }
};

} // namespace

TEST_CASE_METHOD(guarded_pipe, "guarded stream: the Finish of plain results leaves ahead of the next message",
                 "[client][rpc]") {
  receive_return(7, 0);
  CHECK(send_finish(7, false).empty());
  capnp::MallocMessageBuilder call;
  call.initRoot<rpc_message>().initCall().setQuestionId(7);
  CHECK(send(call) == std::vector{rpc_message::FINISH, rpc_message::CALL});
  CHECK(send(call) == std::vector{rpc_message::CALL});
}

TEST_CASE_METHOD(guarded_pipe,
                 "guarded stream: a Finish that cancels a call or frees capabilities leaves at once",
                 "[client][rpc]") {
  CHECK(send_finish(7, true) == std::vector{rpc_message::FINISH});
  receive_return(8, 1);
  CHECK(send_finish(8, false) == std::vector{rpc_message::FINISH});
}

TEST_CASE_METHOD(guarded_pipe,
                 "guarded stream: messages of any size arrive whole, however their bytes are cut",
                 "[client][rpc]") {
  const size_t piece = GENERATE(13, 4096, 1U << 20);
  const std::vector<unsigned> sizes{1, 32'700, 5, 100'000, 0};
  std::vector<kj::byte> sent;
  for (const auto size : sizes) {
    capnp::MallocMessageBuilder message{16}; // a large value gets a segment of its own
    auto value =
        message.initRoot<rpc_message>().initCall().initParams().getContent().initAs<capnp::Data>(size);
    std::fill(value.begin(), value.end(), 'v');
    const auto flat = capnp::messageToFlatArray(message);
    sent.insert(sent.end(), flat.asBytes().begin(), flat.asBytes().end());
  }
  sent.resize(sent.size() - 1); // the last message is cut off
  std::vector<kj::Own<capnp::MessageReader>> received;
  auto reading = stream->readMessage();
  for (size_t at = 0; at < sent.size(); at += piece) {
    auto written = node.write(&sent[at], std::min(piece, sent.size() - at)).eagerlyEvaluate(nullptr);
    for (; reading.poll(scope); reading = stream->readMessage())
      received.push_back(reading.wait(scope));
    REQUIRE(written.poll(scope));
  }
  node.shutdownWrite();
  CHECK_THROWS(reading.wait(scope));
  REQUIRE(received.size() == sizes.size() - 1);
  for (size_t i = 0; i < received.size(); ++i) {
    const auto value =
        received[i]->getRoot<rpc_message>().getCall().getParams().getContent().getAs<capnp::Data>();
    CHECK(std::vector<kj::byte>(value.begin(), value.end()) == std::vector<kj::byte>(sizes[i], 'v'));
  }
}

} // namespace pessoa::client::test
