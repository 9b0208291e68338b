#include "node/peer/outgoing_lane.hpp"

#include "schema/base/assert.hpp"
#include "schema/error_reasons.hpp"

namespace pessoa::node {

namespace {

kj::Duration to_kj(duration d) { return d.count() * kj::NANOSECONDS; }

} // namespace

outgoing_lane::outgoing_lane(io_loop& loop, const peer_limits& limits, peer_traffic& traffic,
                             const host_port& address, wire::link_hello hello, callbacks to)
    : loop_(loop), limits_(limits), traffic_(traffic), hello_(std::move(hello)), to_(std::move(to)) {
  auto connecting = kj::evalNow(
      [&] { return connect_securely(loop_, limits_.security.transport, address, limits_.connect_deadline); });
  running_ = connecting.then([this](kj::Own<kj::AsyncIoStream> stream) { return greet(kj::mv(stream)); })
                 .then([this](error why) { end(how_, std::move(why)); })
                 .eagerlyEvaluate([this](kj::Exception&& e) {
                   auto why = stream_error(e);
                   bool refused = !frames_ && why.reason == error_reason::connection_refused;
                   end(refused ? ending::refused : how_, std::move(why));
                 });
}

kj::Promise<error> outgoing_lane::greet(kj::Own<kj::AsyncIoStream> stream) {
  frames_ = std::make_unique<frame_stream>(kj::mv(stream), hello_.lane, limits_, traffic_);
  frames_->push(hello_);
  writing_ = frames_->write().eagerlyEvaluate([this](kj::Exception&& e) { end(how_, stream_error(e)); });
  deadline_ = loop_.timer()
                  .afterDelay(to_kj(limits_.handshake_deadline))
                  .then([this] {
                    if (!welcome_) end(ending::unreachable, {ec::timed_out, "no answer to the handshake"});
                  })
                  .eagerlyEvaluate(nullptr);
  frame_stream::callbacks to;
  to.take = [this](peer_frame frame) { return take(std::move(frame)); };
  to.heard = [this] {
    silence = duration{0};
    if (welcome_ && !ended_) to_.heard();
  };
  return frames_->read(std::move(to));
}

error outgoing_lane::take(peer_frame frame) {
  if (ended_) return {ec::disconnected, "given up"};
  if (frame.head.what != frame_head::kind::signal)
    return {ec::malformed_message, "a message on a connection that carries none in this direction"};
  auto signal = wire::decode_signal(frame.message);
  if (!signal) return signal.error();
  if (!welcome_) return take_first(*signal);
  if (auto* credit = std::get_if<wire::link_credit>(&*signal))
    frames_->released(credit->released);
  else if (auto* refused = std::get_if<wire::link_refused>(&*signal)) {
    how_ = ending::rejected;
    return refused->why;
  } else if (!std::holds_alternative<wire::link_heartbeat_answer>(*signal))
    return {ec::malformed_message, "an unexpected control message"};
  return {};
}

error outgoing_lane::take_first(wire::link_signal& signal) {
  if (auto* welcome = std::get_if<wire::link_welcome>(&signal)) {
    welcome_ = std::move(*welcome);
    how_ = ending::broken;
    frames_->set_window(welcome_->window);
    to_.ready(*welcome_);
    return {};
  }
  if (auto* hello = std::get_if<wire::link_hello>(&signal); hello && hello->process == hello_.process) {
    // Without a listener TCP may connect a local port to itself (simultaneous open).
    how_ = ending::refused;
    return {ec::disconnected, "connection refused", error_reason::connection_refused};
  }
  how_ = ending::rejected;
  if (auto* refused = std::get_if<wire::link_refused>(&signal)) return refused->why;
  return {ec::malformed_message, "the handshake was answered by something else"};
}

std::optional<send_failure> outgoing_lane::send(const peer::message& what) {
  const auto lane = static_cast<size_t>(hello_.lane);
  auto parts = wire::encode_peer(what);
  const auto size = parts.message.size() + parts.batches.size();
  if (size > limits_.message_bytes_max[lane]) return send_failure{true, size};
  const auto waiting = frames_->queued_bytes(); // without this one, which may be larger than the limit
  frames_->push(std::move(parts));
  if (waiting > limits_.queue_bytes_max[lane]) return send_failure{false, waiting};
  return std::nullopt;
}

void outgoing_lane::end(ending how, error why) {
  if (std::exchange(ended_, true)) return;
  if (why.code == ec::wrong_protocol) how = ending::rejected;
  to_.ended(how, why);
}

} // namespace pessoa::node
