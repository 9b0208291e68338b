#include "node/peer/node_link.hpp"

#include "node/peer/handshake.hpp"

#include <algorithm>

namespace pessoa::node {

namespace {

// After a link that held for this long the next attempt comes at once.
constexpr duration good_link = std::chrono::seconds{1};
// A life that was heard within so many heartbeats is not displaced by another that claims to be the same node.
constexpr int heartbeats_alive = 3;
// The data connection shows now and then that it still works.
constexpr uint64_t beats_per_proof = 5;
// The control connection is probed after so many silent heartbeats, even if the node is heard on the others.
constexpr int beats_before_probe = 2;

kj::Duration to_kj(duration d) { return d.count() * kj::NANOSECONDS; }

} // namespace

node_link::node_link(const link_context& context, node_id id, data_placement placement)
    : context_(context), id_(id), placement_(std::move(placement)),
      liveness_(context.limits.liveness, context.time.now()), beat_at_(context.time.now()),
      whole_since_(beat_at_) {}

node_link::~node_link() noexcept {
  for (auto& lane : out_)
    if (lane) lane->abandon();
  drop_in({ec::shutting_down, "this node has closed the link"});
}

std::string node_link::name() const {
  return "node " + std::to_string(id_.value()) + (address_.empty() ? "" : " at " + address_);
}

// -- its address ---

void node_link::set_address(const std::string& address) {
  if (address.empty() || address == address_) return;
  hint_ = std::exchange(address_, address);
  dials_source_ = false;
  if (whole_) return; // the link that stands is good; the next one goes there
  drop_out();
  attempts_ = 0;
  dial_later();
}

void node_link::hint_address(const std::string& address) {
  if (address.empty() || address == address_) return;
  if (address_.empty()) return set_address(address);
  hint_ = address;
}

// -- our connections ---

void node_link::dial_later() {
  if (waiting_ || leaving_ || address_.empty()) return;
  waiting_ = true;
  duration delay{0};
  if (attempts_ > 0) {
    auto& limits = context_.limits;
    delay = std::min(limits.redial_max, limits.redial_min * (int64_t{1} << std::min(attempts_ - 1, 16u)));
    // Not all at the same moment.
    delay = delay / 2 + duration{context_.random.below(static_cast<uint64_t>(delay.count() / 2) + 1)};
  }
  ++attempts_;
  auto due = delay.count() == 0 ? kj::evalLater([] {}) : context_.loop.timer().afterDelay(to_kj(delay));
  redialing_ = due.then([this] {
                    waiting_ = false;
                    dial();
                  })
                   .eagerlyEvaluate(nullptr);
}

void node_link::dial() {
  auto address = parse_host_port(dials_source_ ? source_ : address_);
  if (!address) return warn_once(name() + " cannot be reached: " + address.error().message);
  drop_out();
  auto hello = hello_from(context_.self);
  hello.to = id_;
  hello.generation = ++generation_;
  hello.known = context_.known();
  for (size_t i = 0; i < lanes; ++i) {
    hello.lane = static_cast<peer::lane>(i);
    dial_lane(*address, hello);
  }
}

void node_link::dial_lane(const host_port& address, const wire::link_hello& hello) {
  const auto slot = static_cast<size_t>(hello.lane);
  const auto ready = [this](const wire::link_welcome& welcome) { out_ready(welcome); };
  const auto ended = [this](outgoing_lane::ending how, const error& why) { out_ended(how, why); };
  if (slot == data && placement_.outgoing != nullptr) {
    auto lane = std::make_unique<remote_outgoing_lane>(
        context_.loop, *placement_.outgoing, placement_.shared, address, hello,
        remote_outgoing_lane::callbacks{ready, ended,
                                        [this](const send_failure& failure) { not_sent(failure); }});
    remote_out_ = lane.get();
    out_[slot] = std::move(lane);
    return;
  }
  auto lane =
      std::make_unique<outgoing_lane>(context_.loop, context_.limits, context_.traffic, address, hello,
                                      outgoing_lane::callbacks{ready, [this] { liveness_.heard(); }, ended});
  local_out_[slot] = lane.get();
  out_[slot] = std::move(lane);
}

void node_link::out_ready(const wire::link_welcome& welcome) {
  liveness_.heard();
  context_.learn(welcome.known);
  if (welcome.node != id_ || welcome.process == context_.self.process)
    return out_ended(outgoing_lane::ending::rejected,
                     {ec::not_found, "node " + std::to_string(welcome.node.value()) + " answers there"});
  if (auto why = judge_release(id_, welcome.version, context_.hooks); why.code != ec::none) {
    warn_once("no link is made to " + address_ + ": " + why.message);
    return out_ended(outgoing_lane::ending::unreachable, why);
  }
  complete();
}

void node_link::out_ended(outgoing_lane::ending how, const error& why) {
  using ending = outgoing_lane::ending;
  if (why.code == ec::shutting_down) node_ended("it was stopped");
  if (whole_) return renew(why.message);
  drop_out();
  if (how == ending::rejected && why.code == ec::node_removed && context_.hooks.removed)
    context_.hooks.removed();
  if (how == ending::refused) node_ended("connection refused");
  if (how == ending::rejected) {
    warn_once(name() + " rejects this node: "
              + to_string(explain_refusal("node " + std::to_string(id_.value()), why)));
    // Another node or program has the address, so the former process has ended.
    if (why.code == ec::not_found || why.code == ec::wrong_cluster || why.code == ec::wrong_protocol)
      node_ended("another node has its address now");
  }
  if (how != ending::broken) {
    dials_source_ = !dials_source_ && !source_.empty() && in_[control] != nullptr;
    if (!dials_source_ && !hint_.empty()) std::swap(address_, hint_);
  }
  dial_later();
}

void node_link::drop_out() {
  local_out_ = {};
  remote_out_ = nullptr;
  for (auto& lane : out_) {
    if (!lane) continue;
    lane->abandon();
    context_.bury(std::move(lane));
    lane = nullptr;
  }
}

// -- its connections ---

error node_link::judge_life(const wire::link_hello& hello) const {
  auto& life = liveness_.life();
  if (whole_ && hello.process != life.process
      && liveness_.silence() < heartbeats_alive * context_.limits.liveness.heartbeat)
    return {ec::directory_in_use, "another process is node " + std::to_string(id_.value()) + " already, at "
                                      + address_ + ", and alive; the caller is at " + hello.address
                                      + ": was a data directory copied?"};
  if (hello.process == caller_.process && hello.generation < caller_.generation)
    return {ec::disconnected, "this node has a newer link"};
  return {};
}

void node_link::arrived(incoming_lane& lane, const wire::link_hello& hello, wire::link_welcome welcome) {
  auto slot = static_cast<size_t>(hello.lane);
  bool same_link = hello.process == caller_.process && hello.generation == caller_.generation;
  if (!same_link || in_[slot] != nullptr) {
    if (liveness_.is_up() && liveness_.life().process != hello.process)
      node_ended("another process has replaced it");
    if (whole_) renew(same_link ? "it connected twice" : "it reconnected");
    drop_in({ec::disconnected, "this node has a newer link"});
  }
  caller_ = hello;
  caller_.known.clear();
  in_[slot] = &lane;
  set_address(hello.address);
  source_ = source_address(hello.address, lane.peer());
  if (source_.empty()) dials_source_ = false;
  if (waiting_ && !leaving_) { // it is there, so there is no reason to wait
    redialing_ = nullptr;
    waiting_ = false;
    dial();
  } else if (out_[0] && out_[0]->welcome() && out_[0]->welcome()->process != hello.process) {
    drop_out(); // they lead to an earlier life
    dial_later();
  }
  // Connections of ours that are older have ended, which it may not have seen yet.
  welcome.generation = out_[0] ? generation_ : generation_ + 1;
  std::unique_ptr<remote_incoming_lane> remote;
  if (slot == data && placement_.incoming != nullptr)
    remote = std::make_unique<remote_incoming_lane>(context_.loop, *placement_.incoming, placement_.shared,
                                                    context_.hooks.word);
  lane.accept(*this, hello, welcome, std::move(remote));
  liveness_.heard();
  complete();
}

void node_link::ended(incoming_lane& which, const error& why) {
  bool ours = false;
  for (auto& lane : in_)
    if (lane == &which) {
      lane = nullptr;
      ours = true;
    }
  if (!ours) return;
  if (whole_) return renew(why.message);
  drop_in({ec::disconnected, "the other lane of this link has ended"});
}

// The link stays as it is: its other connections still say why this node ends them.
void node_link::closed(incoming_lane& which) {
  std::replace(in_.begin(), in_.end(), &which, static_cast<incoming_lane*>(nullptr));
}

void node_link::drop_in(const error& why) {
  for (auto& lane : in_)
    if (auto* gone = std::exchange(lane, nullptr)) gone->dismiss(why);
  held_.clear();
}

// -- the link ---

void node_link::complete() {
  if (whole_) return;
  for (size_t i = 0; i < lanes; ++i)
    if (!out_[i] || !out_[i]->welcome() || in_[i] == nullptr) return;
  for (auto& lane : out_)
    if (lane->welcome()->process != caller_.process)
      return drop_in({ec::directory_in_use, "another process answers at " + address_ + " as this node"});
  // Connections of an earlier generation are about to end. A link with it would break at once, and so would
  // the next one.
  for (auto& lane : out_)
    if (caller_.generation < lane->welcome()->generation) return;
  whole_ = true;
  if (remote_out_ != nullptr) remote_out_->publish();
  whole_since_ = context_.time.now();
  warned_.clear();
  if (context_.hooks.located) context_.hooks.located(id_, caller_.address, best_address());
  bool again = liveness_.is_up() && liveness_.life().process == caller_.process;
  if (again) {
    context_.renewed();
    context_.log.info("peer", name() + " has a new link: " + why_renewed_);
  }
  for (auto& change : liveness_.linked({caller_.directory, caller_.process}, generation_)) {
    if (change.up && !again) context_.log.info("peer", name() + " is up");
    tell(change);
  }
  for (auto& word : std::exchange(held_, {}))
    hand_on(std::move(word));
  if (auto* remote = remote_in()) remote->start_delivery(identity());
}

// Closes all four connections and connects again.
void node_link::renew(const std::string& why) {
  if (whole_ && context_.time.now() - whole_since_ >= good_link) attempts_ = 0;
  if (whole_ && context_.hooks.broken) context_.hooks.broken(id_);
  whole_ = false;
  why_renewed_ = why;
  liveness_.broken();
  drop_out();
  drop_in({ec::disconnected, "the link is reset: " + why});
  dial_later();
}

void node_link::node_ended(const std::string& why) {
  if (auto change = liveness_.ended(why)) tell(*change);
}

void node_link::tell(const protocol::liveness_change& change) {
  if (auto* remote = remote_in(); remote != nullptr && !change.up) remote->stop_delivery();
  if (!change.up) context_.log.warn("peer", name() + " is down: " + change.why);
  auto& lane = out_[control];
  auto version = lane && lane->welcome() ? lane->welcome()->version : link_version_min;
  context_.hooks.changed(
      {{id_, change.life.process, change.generation}, change.life.directory, change.up, change.why, version});
}

void node_link::warn_once(const std::string& line) {
  if (std::exchange(warned_, line) != line) context_.log.warn("peer", line);
}

void node_link::collect_heard() {
  if (auto* remote = remote_in(); remote != nullptr && remote->take_heard()) liveness_.heard();
  if (remote_out_ == nullptr || !remote_out_->take_heard()) return;
  remote_out_->silence = duration{0};
  liveness_.heard();
}

void node_link::beat(instant now) {
  collect_heard();
  auto passed = std::min<duration>(now - beat_at_, context_.limits.liveness.heartbeat * 3 / 2);
  beat_at_ = now;
  // Any message shows that the node is there, so it is asked only after a whole beat without one.
  const bool silent = liveness_.silence() > duration{0};
  if (auto change = liveness_.look(now)) {
    tell(*change);
    if (whole_) return renew(change->why);
  }
  // This node may have learned of the other's release since the handshake.
  if (whole_)
    if (auto why = judge_release(id_, out_[control]->welcome()->version, context_.hooks);
        why.code != ec::none)
      return renew(why.message);
  ++heartbeats_;
  const auto& limits = context_.limits;
  const auto probe_after = beats_before_probe * limits.liveness.heartbeat;
  for (auto& lane : out_) {
    if (!lane || !lane->welcome()) continue;
    lane->silence += passed;
    // A connection may be dead in one direction while the others are well.
    const bool is_control = lane == out_[control];
    const bool heard_elsewhere = liveness_.silence() <= probe_after;
    if (lane->silence >= (is_control && heard_elsewhere ? limits.liveness.lease : limits.data_silence_max))
      return renew("one of the connections to it was silent");
    if (is_control ? silent || lane->silence >= probe_after : heartbeats_ % beats_per_proof == 0)
      lane->send_heartbeat(heartbeats_);
  }
}

void node_link::leave() {
  leaving_ = true;
  redialing_ = nullptr;
}

// -- messages ---

void node_link::send(const peer::message& what) {
  if (!whole_) return context_.dropped();
  if (const auto failure = local_out_[static_cast<size_t>(peer::lane_of(what))]->send(what))
    not_sent(*failure);
}

void node_link::not_sent(const send_failure& failure) {
  context_.dropped();
  const auto count = std::to_string(failure.bytes);
  if (failure.is_too_large)
    context_.log.fail("peer", "a message of " + count + " bytes to " + name()
                                  + " exceeds the size limit: it is not sent");
  else
    renew(count + " bytes were queued for it, above the limit");
}

void node_link::flush() {
  if (!whole_) return;
  for (auto* lane : local_out_)
    if (lane != nullptr) lane->flush();
}

void node_link::took(incoming_lane&, peer::message what, std::shared_ptr<void> charge) {
  held_word word{std::move(what), std::move(charge)};
  if (whole_)
    hand_on(std::move(word));
  else
    held_.push_back(std::move(word));
}

void node_link::hand_on(held_word word) {
  context_.hooks.word(make_word(identity(), std::move(word.what), std::move(word.charge)));
}

remote_incoming_lane* node_link::remote_in() const {
  return in_[data] != nullptr ? in_[data]->remote() : nullptr;
}

actors::peer_identity node_link::identity() const { return {id_, liveness_.life().process, generation_}; }

} // namespace pessoa::node
