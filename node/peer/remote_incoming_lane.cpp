#include "node/peer/remote_incoming_lane.hpp"

#include "node/peer/incoming_lane.hpp"
#include "schema/seams/io_loop_bound_stream.hpp"

namespace pessoa::node {

// The part on the data loop.
class remote_incoming_lane::receiver final : public incoming_owner {
public:
  receiver(io_loop& loop, std::shared_ptr<loop_return> home, std::shared_ptr<link_shared> shared,
           const word_function& deliver)
      : loop_(loop), home_(std::move(home)), shared_(std::move(shared)), gate_(deliver) {}
  ~receiver() noexcept override { close(); }
  KJ_DISALLOW_COPY(receiver);

  // From any thread.
  [[nodiscard]] delivery_gate& gate() { return gate_; }
  [[nodiscard]] bool take_heard() { return has_heard_.exchange(false, std::memory_order_relaxed); }

  void start(released_stream stream, uint64_t window, callbacks to) {
    to_ = std::move(to);
    auto running = kj::evalNow([&] {
      enter_loop(*stream.stream, loop_);
      lane_ =
          kj::heap<incoming_lane>(loop_, std::move(stream), shared_->limits, shared_->traffic, *this, window);
      auto ran = lane_->run();
      if (refusal_) lane_->dismiss(*refusal_);
      return ran;
    });
    running_ = running.catch_([this](const kj::Exception& e) { report_end(stream_error(e)); })
                   .then([this] { home_->post(to_.finished); })
                   .eagerlyEvaluate(nullptr);
  }
  void dismiss(const error& why) {
    if (lane_) return lane_->dismiss(why);
    refusal_ = why;
  }
  void close() {
    running_ = nullptr;
    lane_ = nullptr;
  }

  void heard() override { has_heard_.store(true, std::memory_order_relaxed); }
  void took(incoming_lane& /*from*/, peer::message what, std::shared_ptr<void> charge) override {
    gate_.pass(std::move(what), std::move(charge));
  }
  void ended(incoming_lane& /*which*/, const error& why) override { report_end(why); }
  void closed(incoming_lane& /*which*/) override {} // no listener has it

private:
  void report_end(const error& why) {
    home_->post([ended = to_.ended, why] { ended(why); });
  }

  io_loop& loop_;
  const std::shared_ptr<loop_return> home_;
  const std::shared_ptr<link_shared> shared_;
  delivery_gate gate_;
  std::atomic<bool> has_heard_{false};
  callbacks to_;
  std::optional<error> refusal_; // that came before the stream
  kj::Own<incoming_lane> lane_;
  kj::Promise<void> running_ = nullptr;
};

remote_incoming_lane::remote_incoming_lane(io_loop& home, io_loop& there, std::shared_ptr<link_shared> shared,
                                           const word_function& deliver)
    : there_(there), home_(std::make_shared<loop_return>(home)),
      receiver_(std::make_shared<receiver>(there, home_, std::move(shared), deliver)) {}

remote_incoming_lane::~remote_incoming_lane() {
  receiver_->gate().close();
  home_->close();
  there_.post([far = std::move(receiver_)] { far->close(); });
}

void remote_incoming_lane::start(released_stream stream, uint64_t window, callbacks to) {
  there_.post([far = receiver_, moved = std::make_shared<released_stream>(std::move(stream)), window,
               to = std::move(to)] { far->start(std::move(*moved), window, to); });
}

void remote_incoming_lane::start_delivery(const actors::peer_identity& from) {
  delivers_ = true;
  receiver_->gate().open(from);
  there_.post([far = receiver_] { far->gate().pass_held(); });
}

void remote_incoming_lane::stop_delivery() {
  if (delivers_) receiver_->gate().close();
}

void remote_incoming_lane::dismiss(const error& why) {
  receiver_->gate().close();
  there_.post([far = receiver_, why] { far->dismiss(why); });
}

bool remote_incoming_lane::take_heard() { return receiver_->take_heard(); }

} // namespace pessoa::node
