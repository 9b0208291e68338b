#include "node/peer/join_cluster.hpp"

#include "node/peer/frame_stream.hpp"
#include "node/peer/handshake.hpp"
#include "schema/base/crc32c.hpp"

#include <algorithm>

namespace pessoa::node {

namespace {

// An election may come between the question and the answer.
constexpr duration answer_deadline = std::chrono::seconds{10};
constexpr duration between_rounds = std::chrono::milliseconds{250};

kj::Duration to_kj(duration d) { return d.count() * kj::NANOSECONDS; }

// Whether a later attempt may succeed: no node answers yet, or there is no controller.
bool may_pass(const error& e) {
  return e.retriable() || e.code == ec::disconnected || e.code == ec::timed_out;
}

class joining {
public:
  joining(io_loop& loop, random_source& random, join_request request)
      : loop_(loop), random_(random), request_(std::move(request)), said_(request_.addresses.size()),
        until_(loop.timer().now() + to_kj(request_.patience)) {}

  kj::Promise<result<cluster_entry>> run() {
    if (next_ == request_.addresses.size()) return begin_again();
    return ask(request_.addresses[next_])
        .catch_([](kj::Exception&& e) { return stream_error(e); })
        .then([this](error why) -> kj::Promise<result<cluster_entry>> {
          if (entry_) return result<cluster_entry>{std::move(*entry_)};
          said_[next_++] = std::move(why);
          return run();
        });
  }

private:
  kj::Promise<result<cluster_entry>> begin_again() {
    next_ = 0;
    bool hopeless = std::none_of(said_.begin(), said_.end(), may_pass);
    if (hopeless || loop_.timer().now() >= until_) return result<cluster_entry>{give_up(hopeless)};
    auto pause =
        between_rounds / 2 + duration{random_.below(static_cast<uint64_t>(between_rounds.count() / 2) + 1)};
    return loop_.timer().afterDelay(to_kj(pause)).then([this] { return run(); });
  }

  // Asks one node. Returns its refusal unless it has accepted.
  kj::Promise<error> ask(const host_port& address) {
    auto asking = loop_.connect(address.host, address.port, request_.limits.connect_deadline)
                      .then([this](kj::Own<kj::AsyncIoStream> stream) { return converse(kj::mv(stream)); });
    auto late = loop_.timer().afterDelay(to_kj(answer_deadline)).then([]() -> error {
      return {ec::timed_out,
              "no answer within " + std::to_string(answer_deadline / std::chrono::seconds{1}) + " s"};
    });
    return asking.exclusiveJoin(kj::mv(late));
  }

  kj::Promise<error> converse(kj::Own<kj::AsyncIoStream> stream) {
    auto frames = kj::heap<frame_stream>(kj::mv(stream), peer::lane::control, request_.limits, traffic_);
    wire::link_hello hello;
    hello.version_min = link_version_min;
    hello.version_max = link_version_max;
    hello.process = request_.process;
    frames->push(hello);
    auto writing = frames->write().eagerlyEvaluate([](kj::Exception&&) {}); // the reader sees it as well
    frame_stream::callbacks to;
    got_frame_ = false;
    to.take = [this](const peer_frame& frame) { return take(frame); };
    auto reading = frames->read(std::move(to)).then([this](error why) {
      if (why.code == ec::wrong_protocol && !got_frame_)
        why.message = "that is not the port between nodes; use the peer= address of the node's ready line";
      return why;
    });
    return reading.attach(kj::mv(writing)).attach(kj::mv(frames)); // they go in this order
  }

  error take(const peer_frame& frame) {
    got_frame_ = true;
    if (frame.head.what == frame_head::kind::signal) {
      auto signal = wire::decode_signal(frame.message);
      if (!signal) return signal.error();
      if (auto* refused = std::get_if<wire::link_refused>(&*signal)) return refused->why;
      if (auto* joined = std::get_if<wire::link_joined>(&*signal)) {
        entry_ = cluster_entry{joined->cluster, joined->node, std::move(joined->known)};
        for (auto& [node, address] : entry_->peers)
          address = reachable(address, to_string(request_.addresses[next_]));
        return {ec::disconnected, "answered"}; // ends the reading
      }
    }
    return {ec::malformed_message, "the response is not a join response"};
  }

  [[nodiscard]] error give_up(bool hopeless) const {
    std::string text = hopeless ? "every node refused this one" : "no node admitted this one in time";
    for (size_t i = 0; i < said_.size(); ++i)
      text += (i == 0 ? ": " : "; ") + to_string(request_.addresses[i]) + " said: " + said_[i].message;
    return {hopeless ? said_.front().code : ec::timed_out, std::move(text)};
  }

  io_loop& loop_;
  random_source& random_;
  const join_request request_;
  std::vector<error> said_; // by address, the last time
  size_t next_ = 0;
  bool got_frame_ = false; // from the node that is being asked
  std::optional<cluster_entry> entry_;
  const kj::TimePoint until_;
  peer_traffic traffic_;
};

} // namespace

std::string wrong_port_refusal(std::string_view listener, const std::string& peer_address) {
  auto port = peer_address.substr(peer_address.rfind(':') + 1);
  bool on_all_addresses = peer_address.starts_with("0.0.0.0:") || peer_address.starts_with("[::]:");
  auto message = wire::encode_signal(
      wire::link_refused{{ec::wrong_protocol, "that is " + std::string{listener} + "; use "
                                                  + (on_all_addresses ? "port " + port : peer_address)}});
  auto head = encode_head({frame_head::kind::signal, peer::lane::control,
                           static_cast<uint32_t>(message.size()), 0, crc32c(message)});
  return std::string{as_text(byte_view{head})}.append(as_text(message));
}

std::shared_ptr<void> join_cluster(io_loop& loop, random_source& random, join_request request,
                                   std::function<void(result<cluster_entry>)> done) {
  PESSOA_ASSERT(!request.addresses.empty() && request.process != 0);
  struct attempt { // on the loop
    kj::Own<joining> state;
    kj::Promise<void> running = nullptr;
  };
  auto made = std::make_shared<attempt>();
  loop.post([made, &loop, &random, request = std::move(request), done = std::move(done)] {
    made->state = kj::heap<joining>(loop, random, request);
    made->running = made->state->run()
                        .then([done](result<cluster_entry> outcome) { done(std::move(outcome)); })
                        .eagerlyEvaluate(nullptr);
  });
  return {nullptr, [made, &loop](void*) mutable {
            loop.post([ended = std::move(made)] {
              ended->running = nullptr;
              ended->state = nullptr;
            });
          }};
}

} // namespace pessoa::node
