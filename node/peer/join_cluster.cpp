#include "node/peer/join_cluster.hpp"

#include "schema/base/crc32c.hpp"

#include <algorithm>

namespace pessoa::node {

namespace {

class joining {
public:
  joining(io_loop& loop, random_source& random, join_request request)
      : loop_(loop), random_(random), request_(std::move(request)), said_(request_.addresses.size()),
        until_(loop.timer().now() + request_.patience.count() * kj::NANOSECONDS) {}

  kj::Promise<result<cluster_entry>> run() {
    if (next_ == request_.addresses.size()) return begin_again();
    return ask_to_join(loop_, request_.addresses[next_], request_, {}, traffic_)
        .then([this](join_answer answer) -> kj::Promise<result<cluster_entry>> {
          if (auto* entry = std::get_if<cluster_entry>(&answer))
            return result<cluster_entry>{std::move(*entry)};
          auto* why = std::get_if<error>(&answer);
          said_[next_++] =
              why != nullptr ? *why : error{ec::malformed_message, "the response is not a join response"};
          return run();
        });
  }

private:
  kj::Promise<result<cluster_entry>> begin_again() {
    next_ = 0;
    bool hopeless = std::none_of(said_.begin(), said_.end(), may_pass);
    if (hopeless || loop_.timer().now() >= until_) return result<cluster_entry>{give_up(hopeless)};
    return pause_between_rounds(loop_, random_).then([this] { return run(); });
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
  const kj::TimePoint until_;
  peer_traffic traffic_;
};

} // namespace

std::string wrong_port_refusal(std::string_view listener, const std::string& peer_address) {
  auto port = peer_address.substr(peer_address.rfind(':') + 1);
  bool on_all_addresses = peer_address.starts_with("0.0.0.0:") || peer_address.starts_with("[::]:");
  return refusal_frame({ec::wrong_protocol, "that is " + std::string{listener} + "; use "
                                                + (on_all_addresses ? "port " + port : peer_address)});
}

std::string refusal_frame(const error& why) {
  auto message = wire::encode_signal(wire::link_refused{why});
  auto head = encode_head({frame_head::kind::signal, peer::lane::control,
                           static_cast<uint32_t>(message.size()), 0, crc32c(message)});
  return std::string{as_text(byte_view{head})}.append(as_text(message));
}

std::shared_ptr<void> join_cluster(io_loop& loop, random_source& random, join_request request,
                                   std::function<void(result<cluster_entry>)> done) {
  PESSOA_ASSERT(!request.addresses.empty() && request.process != 0);
  return run_attempt<joining>(
      loop, [&loop, &random, request] { return kj::heap<joining>(loop, random, request); }, std::move(done));
}

} // namespace pessoa::node
