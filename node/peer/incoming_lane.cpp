#include "node/peer/incoming_lane.hpp"

#include "node/rpc/rpc_abort.hpp"
#include "node/stream/linger.hpp"
#include "schema/seams/io_loop_bound_stream.hpp"

namespace pessoa::node {

namespace {

constexpr duration farewell = std::chrono::milliseconds{500}; // for the peer to read the last frame
constexpr uint64_t credit_steps = 8;                          // of a window: a report at each

kj::Duration to_kj(duration d) { return d.count() * kj::NANOSECONDS; }

} // namespace

incoming_lane::incoming_lane(stream_arrival arrival, std::shared_ptr<doorkeeper*> door,
                             const peer_limits& limits, peer_traffic& traffic)
    : loop_(arrival.loop), id_(arrival.id), peer_(arrival.accepted.peer), slot_(std::move(arrival.slot)),
      door_(std::move(door)), limits_(limits),
      frames_(kj::mv(arrival.accepted.stream), peer::lane::control, limits, traffic) {}

incoming_lane::incoming_lane(io_loop& loop, released_stream stream, const peer_limits& limits,
                             peer_traffic& traffic, incoming_owner& owner, uint64_t window)
    : loop_(loop), id_(0), limits_(limits), frames_(std::move(stream), peer::lane::data, limits, traffic),
      owner_(&owner), lane_(peer::lane::data), greeted_(true) {
  open_ledger(window);
}

incoming_lane::~incoming_lane() noexcept(false) {
  if (ledger_) ledger_->close();
  remote_.reset();
  if (owner_ != nullptr && !ended_) owner_->ended(*this, {ec::disconnected, "the connection was dropped"});
  if (door() != nullptr) door()->gone(*this);
}

kj::Promise<void> incoming_lane::run() {
  wait(limits_.handshake_deadline);
  writing_ = frames_.write().eagerlyEvaluate([this](kj::Exception&& e) { broken(e); });
  frame_stream::callbacks to;
  to.take = [this](peer_frame frame) { return take(std::move(frame)); };
  to.heard = [this] {
    if (owner_ != nullptr) owner_->heard();
  };
  to.charge = [this](size_t bytes, std::shared_ptr<void> memory) {
    return ledger_ ? ledger_->charge(bytes, std::move(memory)) : nullptr;
  };
  reading_ = frames_.read(std::move(to))
                 .then([this](error why) {
                   if (why.code != ec::none) end(std::move(why));
                 })
                 .eagerlyEvaluate([this](kj::Exception&& e) { broken(e); });
  return end_.promise.then([this] { return finish(); });
}

void incoming_lane::broken(const kj::Exception& e) {
  peer_gone_ = true;
  end(stream_error(e));
}

void incoming_lane::wait(duration patience) {
  deadline_ = loop_.timer()
                  .afterDelay(to_kj(patience))
                  .then([this] {
                    if (owner_ == nullptr && !ended_) end({ec::timed_out, "no handshake in time"});
                  })
                  .eagerlyEvaluate(nullptr);
}

// -- decisions of the doorkeeper ---

void incoming_lane::accept(incoming_owner& owner, const wire::link_hello& hello,
                           const wire::link_welcome& welcome, std::unique_ptr<remote_incoming_lane> remote) {
  owner_ = &owner;
  lane_ = hello.lane;
  frames_.set_lane(lane_);
  frames_.push(welcome);
  remote_ = std::move(remote);
  if (!remote_) return open_ledger(welcome.window);
  frames_.stop_reading();
  frames_.finish();
  writing_ = writing_.then([this, window = welcome.window] { return hand_over(window); })
                 .eagerlyEvaluate([this](kj::Exception&& e) { broken(e); });
}

void incoming_lane::open_ledger(uint64_t window) {
  ledger_ = credit_ledger::make(loop_, window / credit_steps,
                                [this](uint64_t released) { frames_.push(wire::link_credit{released}); });
}

// Ends when the connection has.
kj::Promise<void> incoming_lane::hand_over(uint64_t window) {
  if (peer_gone_) return kj::READY_NOW;
  return leave_loop(frames_.stream()).then([this, window] {
    auto finished = kj::newPromiseAndFulfiller<void>();
    remote_finished_ = kj::mv(finished.fulfiller);
    remote_->start(frames_.release(), window,
                   {[this](const error& why) { end(why); }, [this] { remote_finished_->fulfill(); }});
    return kj::mv(finished.promise);
  });
}

void incoming_lane::refuse(const error& why) {
  if (remote_)
    remote_->dismiss(why);
  else if (greeted_ && !peer_gone_)
    frames_.push(wire::link_refused{why});
}

void incoming_lane::answer_join(const wire::link_signal& answer) {
  if (ended_) return;
  frames_.push(answer);
  ended_ = true;
  end_.fulfiller->fulfill();
}

void incoming_lane::dismiss(const error& why) {
  if (std::exchange(ended_, true)) return;
  owner_ = nullptr;
  refuse(why);
  end_.fulfiller->fulfill();
}

void incoming_lane::close(error reason) {
  if (owner_ != nullptr) std::exchange(owner_, nullptr)->closed(*this);
  dismiss(reason);
}

// -- what comes ---

error incoming_lane::take(peer_frame frame) {
  if (ended_ || (door_ && *door_ == nullptr)) return {ec::shutting_down, "this connection has ended"};
  if (frame.head.what == frame_head::kind::signal) {
    auto signal = wire::decode_signal(frame.message);
    return signal ? take_signal(*signal) : signal.error();
  }
  if (owner_ == nullptr) return {ec::malformed_message, "a message before the handshake"};
  auto lane = static_cast<size_t>(lane_);
  if (auto most = limits_.window_bytes[lane] + limits_.message_bytes_max[lane] + frame_head_bytes;
      ledger_->held() > most)
    return {ec::overloaded, std::to_string(ledger_->held()) + " bytes are in flight, at most "
                                + std::to_string(most) + " were granted"};
  auto message = wire::decode_peer(frame.message, std::move(frame.batches));
  if (!message) return message.error();
  owner_->took(*this, std::move(*message), std::move(frame.charge));
  return {};
}

error incoming_lane::take_signal(const wire::link_signal& signal) {
  if (!greeted_) {
    auto* hello = std::get_if<wire::link_hello>(&signal);
    if (hello == nullptr) return {ec::malformed_message, "the first message is not a handshake"};
    greeted_ = true;
    door()->greet(*this, *hello);
    return {};
  }
  if (auto* heartbeat = std::get_if<wire::link_heartbeat>(&signal)) {
    frames_.push(wire::link_heartbeat_answer{heartbeat->number});
    return {};
  }
  return {ec::malformed_message, "an unexpected control message"};
}

// -- the end ---

void incoming_lane::end(error why) {
  if (std::exchange(ended_, true)) return;
  peer_gone_ = peer_gone_ || why.code == ec::disconnected;
  if (why.code == ec::wrong_protocol) spoken_ = frames_.foreign();
  refuse(why);
  if (owner_ != nullptr)
    std::exchange(owner_, nullptr)->ended(*this, why);
  else if (door() != nullptr && why.code != ec::disconnected)
    door()->turned_away(peer_, why);
  end_.fulfiller->fulfill();
}

kj::Promise<void> incoming_lane::finish() {
  reading_ = nullptr;
  deadline_ = nullptr;
  if (ledger_) ledger_->close();
  if (peer_gone_) return kj::READY_NOW;
  if (remote_) return writing_.exclusiveJoin(loop_.timer().afterDelay(to_kj(2 * farewell)));
  frames_.finish();
  return writing_.then([this] { return last_words(); })
      .then([this] { frames_.stream().shutdownWrite(); })
      .exclusiveJoin(loop_.timer().afterDelay(to_kj(farewell)))
      .catch_([](kj::Exception&&) {}) // the peer has closed it already
      .then([this] { return linger(frames_.stream(), loop_.timer(), farewell); });
}

// The error for clients of another protocol.
kj::Promise<void> incoming_lane::last_words() {
  if (spoken_ == foreign_protocol::http) {
    auto text = std::make_unique<std::string>(http_refusal("the protocol between nodes", ""));
    auto writing = frames_.stream().write(text->data(), text->size());
    return writing.attach(kj::mv(text));
  }
  if (spoken_ == foreign_protocol::pessoa_rpc)
    return write_abort(frames_.stream(),
                       {ec::wrong_protocol, "that is the port between the nodes of this cluster"});
  return kj::READY_NOW;
}

} // namespace pessoa::node
