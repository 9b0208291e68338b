#include "node/stream/stream_listener.hpp"

#include "schema/base/assert.hpp"

#include <atomic>
#include <condition_variable>
#include <map>
#include <mutex>

namespace pessoa::node {

namespace {

// Refusals that may be written at a time on one loop; above it connections are closed without one.
constexpr size_t farewells_max = 256;

// A handshake takes a millisecond of the loop, which also carries heartbeats.
constexpr kj::Duration handshake_spacing = 2 * kj::MILLISECONDS;

kj::Duration to_kj(duration d) { return d.count() * kj::NANOSECONDS; }

error as_error(const kj::Exception& e) { return {ec::internal, std::string{e.getDescription().cStr()}}; }

} // namespace

struct stream_listener::shared {
  explicit shared(const stream_listener_options& options) : options(options), caps(options.connections) {}
  const stream_listener_options options;
  stream_listener_hooks hooks;
  std::shared_ptr<stream_protocol> protocol;
  connection_caps caps;
  std::shared_ptr<listening_socket> socket;
  uint16_t port = 0;
  std::string address;
  std::atomic<uint64_t> next_id{1}, accepted{0}, refused{0};
};

// The listener's part on one loop. Created and destroyed on any thread; the room and its connections live on
// the loop.
class stream_listener::lane : public std::enable_shared_from_this<lane> {
public:
  lane(std::shared_ptr<shared> state, io_loop& loop) : state_(std::move(state)), loop_(loop) {}

  void start() {
    loop_.post([self = shared_from_this(), socket = state_->socket]() mutable {
      auto& l = *self;
      l.room_ = std::make_unique<room>(l);
      l.room_->from = l.loop_.accept_from(std::move(socket));
      l.room_->accepting = l.accept_more().eagerlyEvaluate([&l](kj::Exception&& e) {
        if (l.state_->hooks.stopped_accepting) l.state_->hooks.stopped_accepting(as_error(e));
      });
    });
  }

  void stop(std::function<void()> done) {
    loop_.post([self = shared_from_this(), done = std::move(done)] {
      auto& l = *self;
      if (!l.room_) return done(); // its start was dropped
      l.room_->accepting = nullptr;
      l.room_->from = nullptr;
      for (auto& [id, connection] : l.room_->open)
        connection->close({ec::shutting_down, "the node is stopping"});
      auto too_late = l.loop_.timer().afterDelay(to_kj(l.state_->options.farewell));
      l.room_->ending = l.room_->tasks.onEmpty()
                            .exclusiveJoin(kj::mv(too_late))
                            .then([&l, done] {
                              // Not here: this promise is in the room.
                              l.loop_.post([self = l.shared_from_this(), done] {
                                self->room_ = nullptr;
                                done();
                              });
                            })
                            .eagerlyEvaluate(nullptr);
    });
  }

  // Closes everything, without an error message, when the loop gets to it or ends.
  void drop() {
    loop_.post([self = shared_from_this()] { self->room_ = nullptr; });
  }

  [[nodiscard]] const stream_traffic& traffic() const { return traffic_; }

private:
  struct room final : kj::TaskSet::ErrorHandler {
    explicit room(lane& owner) : owner(owner), tasks(*this) {}
    void taskFailed(kj::Exception&& e) override { owner.failed("a connection", e); }
    lane& owner;
    kj::Own<acceptor> from;
    std::map<uint64_t, stream_connection*> open; // by id
    std::map<uint64_t, error> tolerated;         // of them, those that an enforcing node refuses
    size_t farewells = 0;
    kj::TimePoint next_handshake = kj::origin<kj::TimePoint>();
    kj::Promise<void> accepting = nullptr, sweeping = nullptr, ending = nullptr;
    bool sweeps = false;
    kj::TaskSet tasks; // the connections
  };
  // A connection in the room's list.
  struct member {
    member(room& where, uint64_t id, kj::Own<stream_connection> made)
        : where(where), id(id), connection(kj::mv(made)) {
      where.open[id] = connection.get();
    }
    ~member() noexcept(false) {
      where.open.erase(id);
      where.tolerated.erase(id);
      auto& hooks = where.owner.state_->hooks;
      if (hooks.closed) hooks.closed(*connection);
    }
    KJ_DISALLOW_COPY(member);
    room& where;
    const uint64_t id;
    kj::Own<stream_connection> connection;
  };

  kj::Promise<void> accept_more() {
    return room_->from->accept().then([this](acceptor::connection accepted) {
      ++state_->accepted;
      take(kj::mv(accepted));
      return accept_more();
    });
  }

  void take(acceptor::connection accepted) {
    auto slot = state_->caps.enter(accepted.peer);
    if (!state_->options.security.transport)
      return slot ? open(kj::mv(accepted), std::move(*slot)) : turn_away(kj::mv(accepted), slot.error());
    // A client in its handshake could not read the reason.
    if (!slot) return refused(accepted.peer, slot.error());
    room_->tasks.add(secure(kj::mv(accepted), std::move(*slot)));
  }

  kj::Promise<void> secure(acceptor::connection accepted, std::unique_ptr<connection_caps::slot> slot) {
    auto peer = accepted.peer;
    const auto turn = std::max(room_->next_handshake, loop_.timer().now());
    room_->next_handshake = turn + handshake_spacing;
    auto shaken = loop_.timer().atTime(turn).then([this, accepted = kj::mv(accepted)]() mutable {
      return state_->options.security.transport->accept(kj::mv(accepted));
    });
    return loop_.timer()
        .timeoutAfter(to_kj(secured_login_deadline), kj::mv(shaken))
        .then(
            [this, slot = std::move(slot)](acceptor::connection known) mutable {
              if (const auto admitted = check_admission(known); !admitted && !is_permissive()) {
                audit_denial(known.peer, admitted.error());
                return turn_away(kj::mv(known), admitted.error());
              }
              if (room_->from) open(kj::mv(known), std::move(slot));
            },
            [this, peer = std::move(peer)](const kj::Exception& e) {
              if (e.getType() == kj::Exception::Type::OVERLOADED)
                refused(peer, {ec::timed_out, "no TLS handshake within 10 s"});
              if (e.getType() != kj::Exception::Type::FAILED) return;
              const error why{ec::denied, e.getDescription().cStr()};
              audit_denial(peer, why);
              refused(peer, why);
            });
  }

  void audit_denial(const std::string& peer, const error& why) const {
    if (const auto& on_denied = state_->options.security.on_denied) on_denied(peer, why);
  }

  [[nodiscard]] bool is_permissive() const { return state_->options.security.transport->allows_plaintext(); }

  [[nodiscard]] result<void> check_admission(const acceptor::connection& known) const {
    if (!state_->options.security.transport) return {};
    using enum listener_security::admission;
    const auto admits = state_->options.security.admits;
    if (admits == secret_holders && !known.holds_secret)
      return {ec::denied, "this cluster is secured: a node needs its secret (--secret-file)"};
    if (admits == encrypted && !known.encrypted)
      return {ec::denied, "this cluster is secured: connect with TLS and a user's settings "
                          "(--client-settings), or with its secret (--secret-file)"};
    return {};
  }

  void turn_away(acceptor::connection accepted, const error& why) {
    refused(accepted.peer, why);
    if (room_->farewells >= farewells_max) return;
    ++room_->farewells;
    auto counted = kj::defer([r = room_.get()] { --r->farewells; });
    auto farewell =
        kj::evalNow([&] { return state_->protocol->turn_away(kj::mv(accepted.stream), loop_, why); });
    room_->tasks.add(farewell.catch_([](kj::Exception&&) {}).attach(kj::mv(counted)));
  }

  void open(acceptor::connection accepted, std::unique_ptr<connection_caps::slot> slot) {
    auto peer = accepted.peer;
    KJ_IF_MAYBE (e, kj::runCatchingExceptions([&] { admit(kj::mv(accepted), std::move(slot)); }))
      failed(peer, *e);
    sweep_if_needed();
  }

  void admit(acceptor::connection accepted, std::unique_ptr<connection_caps::slot> slot) {
    auto id = state_->next_id++;
    const auto admitted = check_admission(accepted);
    auto made =
        state_->protocol->connect({id, kj::mv(accepted), loop_, std::move(slot), traffic_,
                                   [this](const std::string& who, const error& why) { refused(who, why); }});
    auto m = kj::heap<member>(*room_, id, kj::mv(made));
    if (!admitted) room_->tolerated.emplace(id, admitted.error());
    if (state_->hooks.opened) state_->hooks.opened(*m->connection);
    auto run = m->connection->run();
    room_->tasks.add(run.attach(kj::mv(m)));
  }

  // A peer that has gone was not refused: the probes of load balancers connect and reset.
  void failed(const std::string& peer, const kj::Exception& e) {
    if (e.getType() != kj::Exception::Type::DISCONNECTED) refused(peer, as_error(e));
  }

  void refused(const std::string& peer, const error& why) {
    ++state_->refused;
    if (state_->hooks.refused) state_->hooks.refused(peer, why);
  }

  // Looks after the connections while there are some.
  void sweep_if_needed() {
    if (room_->sweeps || room_->open.empty()) return;
    room_->sweeps = true;
    room_->sweeping = sweep().eagerlyEvaluate(nullptr);
  }
  kj::Promise<void> sweep() {
    return loop_.timer()
        .afterDelay(to_kj(state_->options.sweep_interval))
        .then([this]() -> kj::Promise<void> {
          if (!room_->tolerated.empty() && !is_permissive())
            for (const auto& [id, why] : std::exchange(room_->tolerated, {}))
              room_->open.at(id)->close(why);
          for (auto& [id, connection] : room_->open)
            connection->check_deadlines();
          room_->sweeps = !room_->open.empty();
          if (!room_->sweeps) return kj::READY_NOW;
          return sweep();
        });
  }

  std::shared_ptr<shared> state_;
  io_loop& loop_;
  alignas(64) stream_traffic traffic_; // its own cache line: counted at each read and write
  std::unique_ptr<room> room_;
};

std::unique_ptr<stream_listener> stream_listener::start(std::shared_ptr<listening_socket> socket,
                                                        std::vector<std::shared_ptr<io_loop>> loops,
                                                        std::shared_ptr<stream_protocol> protocol,
                                                        stream_listener_options options,
                                                        stream_listener_hooks hooks) {
  PESSOA_ASSERT(socket && !loops.empty() && protocol);
  PESSOA_ASSERT(options.sweep_interval.count() > 0);
  auto state = std::make_shared<shared>(options);
  state->port = socket->port();
  state->address = socket->address();
  state->socket = std::move(socket);
  state->protocol = std::move(protocol);
  state->hooks = std::move(hooks);
  std::unique_ptr<stream_listener> out{new stream_listener{state}};
  for (auto& loop : loops)
    out->lanes_.push_back(std::make_shared<lane>(state, *loop));
  out->unstopped_ = std::make_shared<std::atomic<size_t>>(loops.size());
  for (auto& l : out->lanes_)
    l->start();
  return out;
}

stream_listener::~stream_listener() {
  if (stopped_ && *unstopped_ == 0) return;
  for (auto& l : lanes_)
    l->drop();
}

void stream_listener::stop(std::function<void()> done) {
  PESSOA_ASSERT(!stopped_, "stopped twice");
  stopped_ = true;
  state_->socket = nullptr;
  for (auto& l : lanes_)
    l->stop([left = unstopped_, done] {
      if (--*left == 0) done();
    });
}

void stream_listener::stop() {
  struct signal {
    std::mutex mutex;
    std::condition_variable changed;
    bool done = false;
  };
  auto s = std::make_shared<signal>();
  stop([s] {
    std::lock_guard guard{s->mutex};
    s->done = true;
    s->changed.notify_all();
  });
  std::unique_lock lock{s->mutex};
  s->changed.wait(lock, [&] { return s->done; });
}

uint16_t stream_listener::port() const { return state_->port; }
const std::string& stream_listener::address() const { return state_->address; }

stream_listener_figures stream_listener::now() const {
  stream_listener_figures out;
  out.connections = state_->caps.open();
  out.accepted = state_->accepted;
  out.refused = state_->refused;
  for (auto& l : lanes_) {
    out.bytes_read += l->traffic().read;
    out.bytes_written += l->traffic().written;
    out.messages_read += l->traffic().messages;
    out.unanswered += l->traffic().unanswered;
  }
  return out;
}

} // namespace pessoa::node
