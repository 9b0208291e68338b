#include "node/peer/join_request.hpp"

#include "node/peer/handshake.hpp"
#include "schema/seams/transport_failure.hpp"

namespace pessoa::node {

namespace {

// An election may come between the question and the answer.
constexpr int64_t join_answer_seconds = 10;
constexpr duration between_rounds = std::chrono::milliseconds{250};

join_answer read_join_answer(const peer_frame& frame, const host_port& address) {
  if (frame.head.what == frame_head::kind::signal) {
    auto signal = wire::decode_signal(frame.message);
    if (!signal) return signal.error();
    if (auto* refused = std::get_if<wire::link_refused>(&*signal))
      return explain_refusal("the node at " + to_string(address), refused->why);
    if (auto* empty = std::get_if<wire::link_empty>(&*signal)) return std::move(*empty);
    if (auto* admitted = std::get_if<wire::link_joined>(&*signal)) {
      cluster_entry entry{admitted->cluster, admitted->node, std::move(admitted->known)};
      for (auto& [node, at] : entry.peers)
        at = reachable(at, to_string(address));
      return entry;
    }
  }
  return error{ec::malformed_message, "the response is not a join response"};
}

kj::Promise<join_answer> exchange_hello(kj::Own<frame_stream> frames, const wire::link_hello& hello,
                                        const host_port& address) {
  frames->push(hello);
  auto writing = frames->write().eagerlyEvaluate([](kj::Exception&&) {}); // the reader sees it as well
  auto answer = std::make_shared<std::optional<join_answer>>();
  frame_stream::callbacks to;
  to.take = [answer, address](const peer_frame& frame) {
    *answer = read_join_answer(frame, address);
    return error{ec::disconnected, "answered"}; // ends the reading
  };
  auto reading = frames->read(std::move(to)).then([answer](error why) -> join_answer {
    if (*answer) return std::move(**answer);
    if (why.code == ec::wrong_protocol)
      why.message = "that is not the port between nodes; use the peer= address of the node's ready line";
    return why;
  });
  return reading.attach(kj::mv(writing)).attach(kj::mv(frames)); // they go in this order
}

} // namespace

kj::Promise<join_answer> ask_to_join(io_loop& loop, const host_port& address, const join_request& request,
                                     wire::link_hello hello, peer_traffic& traffic) {
  hello.version_min = link_version_min;
  hello.version_max = link_version_max;
  hello.process = request.process;
  auto asking = kj::evalNow([&] {
                  return connect_securely(loop, request.limits.security.transport, address,
                                          request.limits.connect_deadline);
                }).then([&request, &traffic, hello, address](kj::Own<kj::AsyncIoStream> stream) {
    return exchange_hello(
        kj::heap<frame_stream>(kj::mv(stream), peer::lane::control, request.limits, traffic), hello, address);
  });
  auto late = loop.timer().afterDelay(join_answer_seconds * kj::SECONDS).then([]() -> join_answer {
    return error{ec::timed_out, "no answer within " + std::to_string(join_answer_seconds) + " s"};
  });
  return asking.exclusiveJoin(kj::mv(late)).catch_([](kj::Exception&& e) -> join_answer {
    if (is_tls_refusal(e)) return error{ec::denied, e.getDescription().cStr(), failure_reason(e)};
    return stream_error(e);
  });
}

bool may_pass(const error& refusal) {
  return refusal.retriable() || refusal.code == ec::disconnected || refusal.code == ec::timed_out;
}

kj::Promise<void> pause_between_rounds(io_loop& loop, random_source& random) {
  const auto half = between_rounds.count() / 2;
  const auto pause = half + static_cast<int64_t>(random.below(static_cast<uint64_t>(half) + 1));
  return loop.timer().afterDelay(pause * kj::NANOSECONDS);
}

std::vector<std::string> address_texts(const std::vector<host_port>& addresses) {
  std::vector<std::string> out;
  out.reserve(addresses.size());
  for (const auto& address : addresses)
    out.push_back(to_string(address));
  return out;
}

} // namespace pessoa::node
