#include "node/peer/peer_links.hpp"

#include "node/peer/link_room.hpp"

#include <mutex>

namespace pessoa::node {

// The part that other threads use; link_room is on the loop.
class peer_links::core : public std::enable_shared_from_this<core> {
public:
  explicit core(peer_links_setup setup) : setup_(std::move(setup)), shared_(std::make_shared<link_shared>()) {
    PESSOA_ASSERT(setup_.socket && setup_.loop && setup_.time && setup_.random && setup_.log);
    PESSOA_ASSERT(setup_.self.process != 0);
    // Tasks on the loop keep this alive, and a loop cannot end itself: so it is not owned here.
    setup_.loop = {std::shared_ptr<void>{}, setup_.loop.get()};
    shared_->limits = setup_.limits;
  }

  void start(peer_links_hooks hooks) {
    PESSOA_ASSERT(hooks.word && hooks.changed);
    setup_.loop->post([self = shared_from_this(), hooks = std::move(hooks)] {
      if (self->ended_) return;
      self->room_ = std::make_unique<link_room>(self->setup_, self->shared_, hooks, self->poster());
      for (auto& [node, address] : self->early_)
        self->room_->set_address(node, address);
      if (auto socket = std::exchange(self->setup_.socket, nullptr)) self->room_->listen(std::move(socket));
    });
  }

  void stop(std::function<void()> done) {
    setup_.loop->post([self = shared_from_this(), done = std::move(done)] {
      self->ended_ = true;
      self->setup_.socket = nullptr;
      if (!self->room_) return done();
      // The room keeps this function, so a strong reference would be a cycle.
      self->room_->stop([weak = std::weak_ptr{self}, done] {
        auto self = weak.lock();
        if (!self) return;
        // Posted, because the caller is inside an object that will be destroyed.
        self->setup_.loop->post([self, done] {
          self->room_ = nullptr;
          done();
        });
      });
    });
  }

  // As by a crash.
  void drop() {
    setup_.loop->post([self = shared_from_this()] {
      self->ended_ = true;
      self->setup_.socket = nullptr;
      self->room_ = nullptr;
    });
  }

  void send(node_id to, peer::message what) {
    if (!setup_.data_loops.empty() && peer::lane_of(what) == peer::lane::data)
      return send_on_data_loop(*shared_, to, std::move(what));
    {
      std::lock_guard guard{mutex_};
      waiting_.emplace_back(to, std::move(what));
      if (waiting_.size() > 1) return; // a task for the waiting messages is posted already
    }
    // The task of drop() comes later, and keeps this object until then.
    setup_.loop->post([this] { send_waiting(); });
  }

  void set_address(node_id node, const std::string& address) {
    setup_.loop->post([self = shared_from_this(), node, address] {
      if (self->room_) return self->room_->set_address(node, address);
      if (!self->ended_) self->early_[node] = address;
    });
  }

  [[nodiscard]] peer_links_figures now() const {
    auto& s = *shared_;
    peer_links_figures out;
    out.known = s.known;
    out.up = s.up;
    out.renewals = s.renewals;
    out.refused = s.refused;
    out.dropped = s.dropped;
    out.bytes_sent = s.traffic.bytes_sent;
    out.bytes_received = s.traffic.bytes_received;
    out.messages_sent = s.traffic.messages_sent;
    out.messages_received = s.traffic.messages_received;
    out.queued_bytes = s.traffic.queued_bytes;
    return out;
  }

private:
  link_room::post_function poster() {
    return [self = weak_from_this(), loop = setup_.loop.get()](std::function<void(link_room&)> task) {
      // The loop outlives the links, so it is there as long as they are.
      if (auto alive = self.lock())
        loop->post([alive, task = std::move(task)] {
          if (alive->room_) task(*alive->room_);
        });
    };
  }

  void send_waiting() {
    KJ_DEFER(sending_.clear());
    {
      std::lock_guard guard{mutex_};
      sending_.swap(waiting_);
    }
    if (!room_) {
      shared_->dropped += sending_.size();
      return;
    }
    KJ_DEFER(room_->flush());
    for (auto& [to, what] : sending_)
      room_->send(to, what);
  }

  peer_links_setup setup_;
  const std::shared_ptr<link_shared> shared_;
  std::mutex mutex_;
  std::vector<std::pair<node_id, peer::message>> waiting_; // under it; in the order of sending

  // On the loop:
  std::vector<std::pair<node_id, peer::message>>
      sending_;                          // changes places with `waiting_`, to reuse its memory
  std::map<node_id, std::string> early_; // told before the start
  bool ended_ = false;
  std::unique_ptr<link_room> room_;
};

peer_links::peer_links(peer_links_setup setup) : core_(std::make_shared<core>(std::move(setup))) {}
peer_links::~peer_links() { core_->drop(); }
void peer_links::start(peer_links_hooks hooks) { core_->start(std::move(hooks)); }
void peer_links::stop(std::function<void()> done) { core_->stop(std::move(done)); }
void peer_links::send(node_id to, peer::message what) { core_->send(to, std::move(what)); }
void peer_links::set_address(node_id node, const std::string& address) { core_->set_address(node, address); }
peer_links_figures peer_links::now() const { return core_->now(); }

} // namespace pessoa::node
