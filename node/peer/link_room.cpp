#include "node/peer/link_room.hpp"

#include "node/peer/handshake.hpp"
#include "node/peer/join_cluster.hpp"
#include "node/stream/linger.hpp"
#include "schema/base/joined.hpp"

namespace pessoa::node {

namespace {

constexpr auto refusal_lines_apart = 30 * kj::SECONDS; // of the same refusal
constexpr size_t refusals_max = 1'000;
// A cluster without a leader may need several elections before it can give out an id.
constexpr duration join_patience = std::chrono::seconds{10};

// Makes the connections of the listener, also in the moment in which there is no room any more.
class peer_protocol final : public stream_protocol {
public:
  explicit peer_protocol(std::shared_ptr<link_shared> shared) : shared_(std::move(shared)) {}
  ~peer_protocol() noexcept(false) override {}

  kj::Own<stream_connection> connect(stream_arrival arrival) override {
    return kj::heap<incoming_lane>(std::move(arrival), std::shared_ptr<doorkeeper*>{shared_, &shared_->door},
                                   shared_->limits, shared_->traffic);
  }
  kj::Promise<void> turn_away(kj::Own<kj::AsyncIoStream> stream, io_loop& loop, const error& why) override {
    if (why.code != ec::denied) return kj::READY_NOW;
    auto frame = std::make_unique<std::string>(refusal_frame(why));
    auto said = stream->write(frame->data(), frame->size()).then([&to = *stream, &loop] {
      to.shutdownWrite();
      return linger(to, loop.timer(), std::chrono::seconds{1});
    });
    return said.attach(std::move(frame), kj::mv(stream));
  }

private:
  const std::shared_ptr<link_shared> shared_;
};

} // namespace

std::shared_ptr<stream_protocol> make_peer_protocol(std::shared_ptr<link_shared> shared) {
  return std::make_shared<peer_protocol>(std::move(shared));
}

link_room::link_room(const peer_links_setup& setup, std::shared_ptr<link_shared> shared,
                     peer_links_hooks hooks, post_function post)
    : setup_(setup), shared_(std::move(shared)), hooks_(std::move(hooks)),
      post_(std::move(post)), context_{*setup.loop,
                                       *setup.time,
                                       setup.self,
                                       shared_->limits,
                                       shared_->traffic,
                                       *setup.random,
                                       *setup.log,
                                       hooks_,
                                       [this] { return known(); },
                                       [this](const wire::peer_addresses& told) { learn(told); },
                                       [this](std::unique_ptr<outgoing_connection> lane) {
                                         if (buried_.empty())
                                           post_([](link_room& room) { room.buried_.clear(); });
                                         buried_.push_back(std::move(lane));
                                       },
                                       [this] { ++shared_->renewals; },
                                       [this] { ++shared_->dropped; }},
      search_(context_, setup.join_list, [this](node_id node, const std::string& address) {
        if (node != setup_.self.node && !removed_.contains(node)) link_to(node).set_address(address);
      }) {
  shared_->door = this;
  beating_ = beat().eagerlyEvaluate(nullptr);
}

link_room::~link_room() noexcept { shared_->door = nullptr; }

void link_room::listen(std::shared_ptr<listening_socket> socket) {
  if (is_everywhere(setup_.self.address))
    setup_.log->warn("peer", "other nodes cannot use the address " + setup_.self.address
                                 + ": none can join this one until it is started with 'advertise'");
  stream_listener_options options;
  options.connections = shared_->limits.connections;
  options.security = shared_->limits.security;
  stream_listener_hooks hooks;
  hooks.refused = [shared = shared_](const std::string& peer, const error& why) {
    if (shared->door != nullptr) shared->door->turned_away(peer, why);
  };
  hooks.stopped_accepting = [log = setup_.log](const error& why) { log->fail("peer", to_string(why)); };
  listener_ = stream_listener::start(std::move(socket), {setup_.loop}, make_peer_protocol(shared_), options,
                                     std::move(hooks));
}

// -- the other nodes ---

io_loop* link_room::next_data_loop() {
  const auto& loops = setup_.data_loops;
  return loops.empty() ? nullptr : loops[placed_++ % loops.size()];
}

node_link& link_room::link_to(node_id node) {
  auto& link = links_[node];
  if (!link)
    link = std::make_unique<node_link>(context_, node,
                                       data_placement{shared_, next_data_loop(), next_data_loop()});
  shared_->known = links_.size();
  return *link;
}

void link_room::set_address(node_id node, const std::string& address) {
  if (node == setup_.self.node && !address.empty()) return;
  if (address.empty()) {
    removed_.insert(node);
    registered_.erase(node);
    links_.erase(node);
    shared_->known = links_.size();
    return;
  }
  removed_.erase(node);
  if (is_everywhere(address)) return; // it says itself where it is, when it connects
  // Metadata repeats the same address; the node itself may have told a newer one.
  if (std::exchange(registered_[node], address) == address) return;
  // A node that is up has said where it is, and this record may be of an earlier start.
  if (auto& link = link_to(node); link.is_up())
    link.hint_address(address);
  else
    link.set_address(address);
}

void link_room::send(node_id to, const peer::message& what) {
  auto found = links_.find(to);
  if (found == links_.end()) return context_.dropped();
  found->second->send(what);
}

void link_room::flush() {
  for (auto& [node, link] : links_)
    link->flush();
}

wire::peer_addresses link_room::known() const {
  wire::peer_addresses out{{setup_.self.node, setup_.self.address}};
  for (auto& [node, link] : links_)
    if (!link->address().empty() && out.size() < wire::peers_known_max) out[node] = link->best_address();
  return out;
}

void link_room::learn(const wire::peer_addresses& told) {
  for (auto& [node, address] : told) {
    if (node == setup_.self.node || removed_.count(node) > 0 || is_everywhere(address)) continue;
    if (links_.count(node) > 0 || links_.size() < wire::peers_known_max) link_to(node).hint_address(address);
  }
}

kj::Promise<void> link_room::beat() {
  return setup_.loop->timer()
      .afterDelay(shared_->limits.liveness.heartbeat.count() * kj::NANOSECONDS)
      .then([this] {
        size_t up = 0;
        for (auto& [node, link] : links_) {
          link->beat(setup_.time->now());
          up += link->is_up();
        }
        shared_->up = up;
        search_missing(up);
        return beat();
      });
}

void link_room::search_missing(size_t up) {
  const bool misses_a_node = up < links_.size() || (links_.empty() && setup_.lacks_addresses);
  std::set<std::string> linked;
  if (misses_a_node) {
    linked.insert(setup_.self.address);
    for (auto& [node, link] : links_)
      if (link->is_up()) linked.insert(link->address());
  }
  search_.beat(misses_a_node, linked);
}

// -- incoming connections ---

void link_room::greet(incoming_lane& who, const wire::link_hello& hello) {
  auto version = common_version(hello, setup_.self.version_max);
  if (!version) return refuse(who, version.error());
  if (hello.cluster.is_nil() && hello.node == node_id{-1}) {
    if (hello.process == setup_.self.process)
      return refuse(who, {ec::invalid_argument, "the node has connected to itself"});
    return join(who);
  }
  std::optional<directory_id> directory;
  if (hooks_.directory_of) directory = hooks_.directory_of(hello.node);
  if (auto bad = judge(hello, setup_.self, directory); bad.code != ec::none) return refuse(who, bad);
  if (removed_.contains(setup_.self.node))
    return who.dismiss({ec::denied, joined("node ", setup_.self.node, " has left the cluster")});
  if (removed_.contains(hello.node)) {
    if (auto why = hooks_.why_shut_out ? hooks_.why_shut_out(hello.node) : error{}; why.code != ec::none)
      return refuse(who, why);
    return refuse(who,
                  {ec::denied, joined("node ", hello.node,
                                      " was removed from the cluster: it joins with an empty directory")});
  }
  if (auto bad = judge_release(hello.node, *version, hooks_); bad.code != ec::none) return refuse(who, bad);
  auto& link = link_to(hello.node);
  if (auto bad = link.judge_life(hello); bad.code != ec::none) return refuse(who, bad);
  wire::link_welcome welcome;
  welcome.version = *version;
  welcome.node = setup_.self.node;
  welcome.directory = setup_.self.directory;
  welcome.process = setup_.self.process;
  welcome.window = shared_->limits.window_bytes[static_cast<size_t>(hello.lane)];
  welcome.known = known();
  auto caller = hello;
  caller.address = reachable(hello.address, who.peer());
  link.arrived(who, caller, welcome);
  learn(hello.known);
}

void link_room::refuse(incoming_lane& who, const error& why) {
  turned_away(who.peer(), why);
  who.dismiss(why);
}

void link_room::turned_away(const std::string& peer, const error& why) {
  ++shared_->refused;
  if (why.code == ec::disconnected) return; // of an earlier attempt of ours or theirs
  auto host = peer.substr(0, peer.rfind(':'));
  if (refusals_.size() >= refusals_max) refusals_.clear();
  auto now = setup_.loop->timer().now();
  auto [found, is_new] = refusals_.try_emplace(host + " " + why.message, refusal{now});
  auto& before = found->second;
  if (!is_new && now - before.told < refusal_lines_apart) {
    ++before.silent;
    return;
  }
  auto again =
      before.silent > 0 ? " (and " + std::to_string(before.silent) + " times since it was last logged)" : "";
  before = {now};
  setup_.log->warn("peer", "refused a connection from " + peer + ": " + to_string(why) + again);
}

void link_room::join(incoming_lane& who) {
  if (!hooks_.reserve_node_id) return refuse(who, {ec::leader_not_available, "this node is not ready yet"});
  who.allow(join_patience);
  joining_[who.id()] = &who;
  hooks_.reserve_node_id([post = post_, id = who.id()](result<node_id> answer) {
    post([id, answer = std::move(answer)](link_room& room) { room.answer_join(id, answer); });
  });
}

void link_room::answer_join(uint64_t who, const result<node_id>& id) {
  auto found = joining_.find(who);
  if (found == joining_.end()) return; // it has gone
  auto& caller = *found->second;
  joining_.erase(found);
  if (!id) return refuse(caller, id.error());
  setup_.log->info("peer", caller.peer() + " joins as node " + std::to_string(id->value()));
  caller.answer_join(wire::link_joined{setup_.self.cluster, *id, known()});
}

// -- the end ---

void link_room::stop(std::function<void()> done) {
  beating_ = nullptr;
  search_.stop();
  for (auto& [node, link] : links_)
    link->leave();
  if (!listener_) return done();
  // Connected nodes are told that this node stops, and cannot connect again.
  listener_->stop(std::move(done));
}

} // namespace pessoa::node
