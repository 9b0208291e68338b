#include "node/peer/remote_outgoing_lane.hpp"

namespace pessoa::node {

// The part on the data loop.
class data_outlet : public std::enable_shared_from_this<data_outlet> {
public:
  data_outlet(io_loop& loop, std::shared_ptr<link_shared> shared,
              std::function<void(const send_failure&)> not_sent)
      : loop_(loop), shared_(std::move(shared)), not_sent_(std::move(not_sent)) {}

  // From any thread.
  void send(peer::message what) {
    {
      const std::lock_guard guard{mutex_};
      waiting_.push_back(std::move(what));
      if (waiting_.size() > 1) return; // a task for the waiting messages is posted already
    }
    loop_.post([self = shared_from_this()] { self->send_waiting(); });
  }
  [[nodiscard]] bool take_heard() { return has_heard_.exchange(false, std::memory_order_relaxed); }

  // -- on the loop ---
  void connect(const host_port& address, const wire::link_hello& hello, outgoing_lane::callbacks to) {
    to.heard = [this] { has_heard_.store(true, std::memory_order_relaxed); };
    lane_ = std::make_unique<outgoing_lane>(loop_, shared_->limits, shared_->traffic, address, hello,
                                            std::move(to));
  }
  void send_heartbeat(uint64_t number) { lane_->send_heartbeat(number); }
  void close() { lane_.reset(); }

private:
  void send_waiting() {
    KJ_DEFER(sending_.clear());
    {
      const std::lock_guard guard{mutex_};
      sending_.swap(waiting_);
    }
    for (const auto& what : sending_) {
      if (!lane_ || has_overflowed_) {
        ++shared_->dropped;
      } else if (const auto failure = lane_->send(what)) {
        has_overflowed_ = !failure->is_too_large;
        not_sent_(*failure);
      }
    }
    if (lane_) lane_->flush();
  }

  io_loop& loop_;
  const std::shared_ptr<link_shared> shared_;
  const std::function<void(const send_failure&)> not_sent_;
  std::atomic<bool> has_heard_{false};
  std::mutex mutex_;
  std::vector<peer::message> waiting_; // under it
  std::vector<peer::message> sending_; // changes places with `waiting_`, to reuse its memory
  bool has_overflowed_ = false;
  std::unique_ptr<outgoing_lane> lane_;
};

void send_on_data_loop(link_shared& shared, node_id to, peer::message what) {
  // Held while the outlet posts: its loop ends only after it was withdrawn.
  const std::shared_lock guard{shared.outlets_mutex};
  if (const auto found = shared.outlets.find(to); found != shared.outlets.end())
    found->second->send(std::move(what));
  else
    ++shared.dropped;
}

remote_outgoing_lane::remote_outgoing_lane(io_loop& home, io_loop& there, std::shared_ptr<link_shared> shared,
                                           const host_port& address, const wire::link_hello& hello,
                                           callbacks to)
    : there_(there), shared_(std::move(shared)), node_(hello.to), to_(std::move(to)),
      home_(std::make_shared<loop_return>(home)) {
  outlet_ = std::make_shared<data_outlet>(there_, shared_, [this, back = home_](const send_failure& failure) {
    back->post([this, failure] { to_.not_sent(failure); });
  });
  connect(address, hello);
}

remote_outgoing_lane::~remote_outgoing_lane() { remote_outgoing_lane::abandon(); }

// The data loop only passes `this` back, and tasks that use it do not run after abandon().
void remote_outgoing_lane::connect(const host_port& address, const wire::link_hello& hello) {
  outgoing_lane::callbacks relays;
  relays.ready = [this, back = home_](const wire::link_welcome& welcome) {
    back->post([this, welcome] {
      welcome_ = welcome;
      to_.ready(welcome);
    });
  };
  relays.ended = [this, back = home_](outgoing_lane::ending how, const error& why) {
    back->post([this, how, why] { to_.ended(how, why); });
  };
  there_.post([outlet = outlet_, address, hello, relays] { outlet->connect(address, hello, relays); });
}

void remote_outgoing_lane::publish() {
  const std::lock_guard guard{shared_->outlets_mutex};
  shared_->outlets[node_] = outlet_;
  is_published_ = true;
}

bool remote_outgoing_lane::take_heard() { return outlet_->take_heard(); }

void remote_outgoing_lane::send_heartbeat(uint64_t number) {
  there_.post([outlet = outlet_, number] { outlet->send_heartbeat(number); });
}

void remote_outgoing_lane::abandon() {
  if (!outlet_) return;
  home_->close();
  if (is_published_) {
    const std::lock_guard guard{shared_->outlets_mutex};
    shared_->outlets.erase(node_);
  }
  there_.post([outlet = std::move(outlet_)] { outlet->close(); });
}

} // namespace pessoa::node
