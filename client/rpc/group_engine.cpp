#include "client/rpc/group_engine.hpp"

#include "client/rpc/wire_words.hpp"
#include "schema/error_reasons.hpp"
#include "schema/internal_topics.hpp"
#include "schema/wire/cancellation.hpp"
#include "schema/wire/convert.hpp"

#include <algorithm>

namespace pessoa::client {

namespace {

constexpr duration topics_interval = std::chrono::seconds{5};  // between two looks for topics that match
constexpr duration commit_patience = std::chrono::seconds{30}; // of the node, while the group changes

uint32_t ms32(duration d) {
  return static_cast<uint32_t>(std::chrono::duration_cast<std::chrono::milliseconds>(d).count());
}

void write(const topic_partition& at, wire::TopicPartition::Builder out) {
  out.setTopic(text(at.topic));
  out.setPartition(at.partition);
}

void write(const std::vector<std::string>& topics, capnp::List<capnp::Text>::Builder out) {
  for (unsigned i = 0; i < out.size(); ++i)
    out.set(i, text(topics[i]));
}

error place_lost(const std::string& group) {
  return {ec::invalid_argument,
          "this member's session has expired, and its partitions went to others in consumer group " + group};
}

error commit_dropped(const topic_partition& at) {
  return {ec::invalid_argument,
          "the commit was not completed: " + to_string(at)
              + " was reassigned meanwhile, and is read again from the group's last commit"};
}

// An answer that says nothing but whether it worked.
template <class Answer>
result<bool> done(const Answer& answer) {
  if (answer.hasError()) return error_of(answer.getError());
  return true;
}

} // namespace

// Receives the node's calls to this member.
class group_engine::listener final : public cancellable_server<wire::GroupListener> {
public:
  listener(std::weak_ptr<group_engine> to, uint64_t life) : to_(std::move(to)), life_(life) {}

  kj::Promise<void> assign(AssignContext context) override {
    if (auto to = receiver()) to->assigned(life_, context.getParams());
    return kj::READY_NOW;
  }
  kj::Promise<void> revoke(RevokeContext context) override {
    auto to = receiver();
    if (!to) return kj::READY_NOW;
    allow_cancellation(context);
    return to->revoked(life_, context.getParams());
  }
  kj::Promise<void> end(EndContext context) override {
    if (auto to = receiver()) to->ended(life_, error_of(context.getParams().getError()));
    return kj::READY_NOW;
  }

private:
  // The engine may give up its link during a call, and Cap'n Proto 1 aborts if a call destroys its own connection.
  // So the link is kept until a later turn of the loop.
  std::shared_ptr<group_engine> receiver() {
    auto to = to_.lock();
    if (to && to->place_) to->cluster_->run(kj::evalLater([kept = to->place_->at] {}));
    return to;
  }

  std::weak_ptr<group_engine> to_;
  uint64_t life_;
};

group_engine::group_engine(std::shared_ptr<engine> cluster, client_config config,
                           std::function<void()> changed)
    : cluster_(std::move(cluster)), config_(std::move(config)), changed_(std::move(changed)),
      polled_at_(cluster_->now().time_since_epoch().count()),
      alarm_(cluster_->loop(), cluster_->time(), [this] { tick(); }),
      topics_alarm_(cluster_->loop(), cluster_->time(), [this] { look_for_topics(); }) {}

// -- the polling thread ---

std::vector<group_change> group_engine::take_changes() {
  std::lock_guard lock{mutex_};
  std::vector<group_change> out{std::make_move_iterator(changes_.begin()),
                                std::make_move_iterator(changes_.end())};
  changes_.clear();
  for (auto& change : out) {
    for (auto& at : change.given_up)
      held_.erase(at);
    for (auto& part : change.taken_up)
      held_[part.at] = part.topic;
  }
  return out;
}

std::optional<error> group_engine::failure() const {
  std::lock_guard lock{mutex_};
  return failure_;
}

bool group_engine::poll_overdue() const {
  return cluster_->now() - instant{duration{polled_at_.load()}} > config_.poll_interval_max;
}

std::string group_engine::member_id() const {
  std::lock_guard lock{mutex_};
  return member_;
}

void group_engine::confirm(const group_change& change, std::vector<group_position> processed) {
  auto lost = change.lost ? change.given_up : std::vector<topic_partition>{};
  cluster_->loop().post([self = shared_from_this(), id = change.id, lost = std::move(lost),
                         processed = std::move(processed)]() mutable {
    if (self->ended_) return;
    for (auto& at : lost)
      self->drop_commit(at);
    if (!lost.empty()) return self->let_go(id);
    // The next owner of the partitions begins at these offsets.
    self->cluster_->run(
        self->commit(std::move(processed)).then([self, id](result<bool>) { self->let_go(id); }));
  });
}

void group_engine::let_go(uint64_t change) {
  auto found = confirmed_.find(change);
  if (found == confirmed_.end()) return;
  auto confirmed = kj::mv(found->second);
  confirmed_.erase(found);
  confirmed->fulfill();
}

void group_engine::commit_soon(std::vector<group_position> processed) {
  cluster_->loop().post([self = shared_from_this(), processed = std::move(processed)]() mutable {
    if (!self->ended_) self->cluster_->run(self->commit(std::move(processed)).ignoreResult());
  });
}

// -- joining ---

void group_engine::subscribe(std::vector<std::string> topics) {
  std::sort(topics.begin(), topics.end());
  if (topics == topics_ && (place_ || joining_)) return;
  topics_ = std::move(topics);
  polled();
  place_ ? tell_topics() : join();
}

void group_engine::subscribe_bundles(std::vector<std::vector<std::string>> bundles) {
  bundles_ = std::move(bundles);
  std::vector<std::string> topics;
  for (const auto& bundle : bundles_)
    topics.insert(topics.end(), bundle.begin(), bundle.end());
  subscribe(std::move(topics));
}

void group_engine::tell_topics() {
  told_topics_ = topics_;
  auto call = place_->member.subscribeRequest();
  write(topics_, call.initTopics(static_cast<unsigned>(topics_.size())));
  auto sent = call.send().then([](auto&& answer) { return done(answer); });
  cluster_->run(cluster_->guarded<bool>(place_->at, kj::mv(sent))
                    .then([self = shared_from_this(), life = life_](result<bool> answer) {
                      if (!answer.ok()) self->ended(life, answer.error());
                    }));
}

void group_engine::subscribe(const std::regex& pattern) {
  pattern_ = pattern;
  look_for_topics();
}

void group_engine::look_for_topics() {
  if (ended_ || !pattern_) return;
  cluster_->run(
      cluster_->all_topics().then([self = shared_from_this()](result<std::vector<known_topic>> all) {
        if (self->ended_) return;
        self->topics_alarm_.set(self->cluster_->now() + topics_interval);
        if (!all.ok()) return;
        std::vector<std::string> names;
        for (auto& topic : *all)
          if (!is_hidden_topic(topic.info.name) && std::regex_match(topic.info.name, *self->pattern_))
            names.push_back(topic.info.name);
        self->subscribe(std::move(names));
      }));
}

void group_engine::join() {
  if (joining_ || place_ || out_ || ended_) return;
  joining_ = true;
  auto life = ++life_;
  cluster_->run(
      find_place(life).then([self = shared_from_this(), life](joining got) { self->took_place(got, life); }));
}

kj::Promise<group_engine::joining> group_engine::find_place(uint64_t life) {
  std::string offsets{offsets_topic}, what = "joining consumer group " + config_.group;
  return cluster_->topic(offsets).then(
      [self = shared_from_this(), life, offsets, what](result<known_topic> found) -> kj::Promise<joining> {
        auto ask = [self, life](link& at) { return self->ask_to_join(at.shared_from_this(), life); };
        if (found.ok()) {
          auto partition = partition_of_group(self->config_.group, found->info.partitions.size());
          return self->cluster_->ask_leader<std::shared_ptr<place>>(
              what, link_role::control, {offsets, partition.value()},
              [ask](link& at, const known_topic&) { return ask(at); });
        }
        if (found.error().code != ec::unknown_topic) return joining{found.error()};
        // There never was a group: any node makes room for them, and may be the one to ask.
        return self->cluster_
            ->ask<std::shared_ptr<place>>(what, engine::repeat::always,
                                          [ask](link& at) {
                                            return ask(at).then([](joining got) -> joining {
                                              if (!got.ok() && got.error().code == ec::not_leader)
                                                return std::shared_ptr<place>{};
                                              return got;
                                            });
                                          })
            .then([self, life](joining got) -> kj::Promise<joining> {
              if (got.ok() && *got == nullptr) return self->find_place(life);
              return got;
            });
      });
}

kj::Promise<group_engine::joining> group_engine::ask_to_join(std::shared_ptr<link> at, uint64_t life) {
  auto call = at->session().joinGroupRequest();
  auto request = call.initRequest();
  request.setGroup(text(config_.group));
  told_topics_ = topics_;
  write(topics_, request.initTopics(static_cast<unsigned>(topics_.size())));
  auto bundles = request.initBundles(static_cast<unsigned>(bundles_.size()));
  for (unsigned i = 0; i < bundles.size(); ++i)
    write(bundles_[i], bundles.init(i, static_cast<unsigned>(bundles_[i].size())));
  request.setMemberId(text(member_));
  request.setInstanceId(text(config_.group_instance));
  request.setEpoch(epoch_);
  request.setRack(text(config_.rack));
  {
    std::lock_guard lock{mutex_};
    auto held = request.initHeld(static_cast<unsigned>(held_.size()));
    unsigned i = 0;
    for (auto& part : held_)
      write(part.first, held[i++]);
  }
  request.setSessionMs(ms32(config_.session));
  request.setReleaseMs(ms32(config_.poll_interval_max));
  call.setListener(kj::heap<listener>(weak_from_this(), life));
  return call.send().then([at](capnp::Response<wire::Session::JoinGroupResults>&& answer) -> joining {
    if (answer.hasError()) return error_of(answer.getError());
    return std::make_shared<place>(place{at, answer.getMembership()});
  });
}

void group_engine::took_place(const joining& got, uint64_t life) {
  if (life != life_ || ended_) return;
  joining_ = false;
  if (!got.ok()) {
    auto step = judge(got.error());
    if (step == next_step::give_up || step == next_step::end) return fail(got.error());
    ++failures_;
    return rest(pause());
  }
  place_ = *got;
  // The end of the connection is noticed at once, not only by the next request.
  place_->at->on_change([self = weak_from_this(), life] {
    if (auto here = self.lock(); here && here->place_ && !here->place_->at->ready()) here->come_back(life);
  });
  if (!place_->at->ready()) return come_back(life);
  if (told_topics_ != topics_) tell_topics(); // they changed while it was asked
  rest(config_.session / 3);
  send_commits();
}

void group_engine::come_back(uint64_t life) {
  if (life != life_ || ended_ || out_) return;
  leave_place();
  join();
}

void group_engine::leave_place() {
  place_ = nullptr;
  joining_ = false;
  ++life_;
  // Partitions whose release has not begun are kept; the next membership decides anew.
  std::lock_guard lock{mutex_};
  for (auto& change : changes_) {
    confirmed_.erase(change.id);
    change.given_up.clear();
  }
}

// -- being there ---

duration group_engine::pause() {
  return backoff_policy{config_.backoff, config_.backoff_max}.pause(failures_, cluster_->random());
}

void group_engine::rest(duration time) { alarm_.set(cluster_->now() + time); }

void group_engine::tick() {
  if (ended_ || out_) return;
  if (!place_) return join();
  bool holds = [&] {
    std::lock_guard lock{mutex_};
    return !held_.empty();
  }();
  if (holds && poll_overdue()) {
    cluster_->run(place_->member.leaveRequest().send().ignoreResult());
    return lose_all();
  }
  auto sent = place_->member.heartbeatRequest().send().then([](auto&& answer) { return done(answer); });
  cluster_->run(cluster_->guarded<bool>(place_->at, kj::mv(sent))
                    .then([self = shared_from_this(), life = life_](result<bool> answer) {
                      if (!answer.ok()) self->ended(life, answer.error());
                    }));
  // The engine stops following a deleted topic, which may be created again.
  for (auto& topic : cached_ids_)
    if (cluster_->metadata().missing(topic.first)
        && std::binary_search(topics_.begin(), topics_.end(), topic.first))
      cluster_->follow(topic.first);
  replace_recreated();
  send_commits();
  rest(config_.session / 3);
}

void group_engine::look_again() {
  if (!ended_ && !out_) replace_recreated();
}

// The group assigns partitions by name, so it does not notice a topic that was deleted and created again at once.
void group_engine::replace_recreated() {
  group_change change;
  {
    std::lock_guard lock{mutex_};
    // A partition that is being revoked must not be taken up again; the next tick looks again.
    bool revoking =
        std::any_of(changes_.begin(), changes_.end(), [](auto& each) { return !each.given_up.empty(); });
    for (auto& [at, id] : held_) {
      auto* known = cluster_->metadata().topic(at.topic);
      if (known == nullptr) continue;
      auto& ids = cached_ids_[at.topic];
      ids.insert(known->id);
      // An id that the metadata has never shown may be newer than the metadata.
      if (revoking || known->id == id || (!id.is_nil() && !ids.contains(id))) continue;
      if (static_cast<size_t>(at.partition) >= known->info.partitions.size()) continue;
      id = known->id;
      change.taken_up.push_back({at, id, -1, true});
    }
    if (change.taken_up.empty()) return;
    changes_.push_back(std::move(change));
  }
  changed_();
}

void group_engine::assigned(uint64_t life, wire::GroupListener::AssignParams::Reader told) {
  if (life != life_ || ended_) return;
  epoch_ = told.getEpoch();
  failures_ = 0;
  group_change change;
  for (auto part : told.getPartitions()) {
    auto at = part.getAt();
    group_position position{{text(at.getTopic()), at.getPartition()},
                            wire::read<topic_id>(part.getTopicId()),
                            part.getOffset(),
                            part.getFromStart(),
                            part.getEpoch()};
    auto& ids = cached_ids_[position.at.topic];
    // The member has read a deleted topic of this name: all records of this one are new to it.
    if (std::any_of(ids.begin(), ids.end(), [&](auto& id) { return id != position.topic; }))
      position.from_start = true;
    if (auto* known = cluster_->metadata().topic(position.at.topic)) {
      ids.insert(known->id);
      // The group may know a recreated topic first, and the consumer would give its partitions up as deleted.
      if (!ids.contains(position.topic)) {
        cluster_->metadata().forget_topic(position.at.topic);
        cluster_->refresh(true);
      }
    }
    cluster_->metadata().forget_missing(position.at.topic);
    cluster_->follow(position.at.topic);
    drop_commit(position.at);
    change.taken_up.push_back(std::move(position));
  }
  {
    std::lock_guard lock{mutex_};
    change.member = text(told.getMemberId());
    const bool renamed = std::exchange(member_, change.member) != change.member;
    for (auto& part : change.taken_up)
      held_[part.at] = part.topic;
    if (renamed || !change.taken_up.empty()) changes_.push_back(std::move(change));
  }
  joined_ = true;
  changed_();
}

kj::Promise<void> group_engine::revoked(uint64_t life, wire::GroupListener::RevokeParams::Reader told) {
  if (life != life_ || ended_) return kj::READY_NOW;
  std::vector<topic_partition> parts;
  for (auto at : told.getPartitions())
    parts.push_back({text(at.getTopic()), at.getPartition()});
  return give_up(std::move(parts), told.getLost());
}

kj::Promise<void> group_engine::give_up(std::vector<topic_partition> parts, bool lost) {
  auto made = kj::newPromiseAndFulfiller<void>();
  {
    std::lock_guard lock{mutex_};
    std::erase_if(parts, [&](auto& at) { return !held_.contains(at); });
    if (parts.empty()) return kj::READY_NOW;
    group_change change;
    change.given_up = std::move(parts);
    change.lost = lost;
    change.id = next_change_++;
    confirmed_.emplace(change.id, kj::mv(made.fulfiller));
    changes_.push_back(std::move(change));
  }
  changed_();
  return kj::mv(made.promise);
}

void group_engine::ended(uint64_t life, const error& why) {
  if (life != life_ || ended_ || out_) return;
  if (why.code == ec::timed_out) return lose_all();
  auto step = judge(why);
  if (why.code != ec::not_found && (step == next_step::give_up || step == next_step::end)) return fail(why);
  // After the first failure it tries again at once, because the coordinator may have moved; then with pauses.
  if (failures_++ == 0) return come_back(life);
  leave_place();
  rest(pause());
}

// The member was removed because the program kept its partitions for too long: it joins again when it has
// given them up.
void group_engine::lose_all() {
  leave_place();
  out_ = true;
  joined_ = false;
  epoch_ = -1;
  to_commit_.clear();
  for (auto& waiter : std::exchange(waiters_, {}))
    waiter->fulfill(result<bool>{place_lost(config_.group)});
  std::vector<topic_partition> all;
  {
    std::lock_guard lock{mutex_};
    member_.clear();
    for (auto& part : held_)
      all.push_back(part.first);
  }
  auto join_again = [self = shared_from_this()] {
    self->out_ = false;
    self->join();
  };
  // The promise breaks when the program closes the consumer first.
  cluster_->run(give_up(std::move(all), true).then(kj::mv(join_again), [](kj::Exception&&) {}));
}

void group_engine::fail(error why) {
  if (why.code == ec::invalid_argument) {
    why.hint = "choose another group, or stop the members that are in it";
    if (why.reason == error_reason::none) why.reason = error_reason::group_refuses_member;
  }
  if (why.code == ec::denied) why.hint = "give each member a group.instance.id of its own";
  leave_place();
  out_ = true;
  {
    std::lock_guard lock{mutex_};
    failure_ = why;
  }
  for (auto& waiter : std::exchange(waiters_, {}))
    waiter->fulfill(result<bool>{why});
  changed_();
}

// -- commits ---

kj::Promise<result<bool>> group_engine::commit(std::vector<group_position> processed) {
  if (auto why = failure()) return result<bool>{*why};
  if (out_) return result<bool>{place_lost(config_.group)};
  for (auto& position : processed)
    to_commit_[position.at] = std::move(position);
  auto made = kj::newPromiseAndFulfiller<result<bool>>();
  waiters_.push_back(kj::mv(made.fulfiller));
  send_commits();
  return kj::mv(made.promise);
}

// The group may have read further in a partition that was lost or assigned anew, so its pending offset is not
// stored. The callers that wait must not be told that it was.
void group_engine::drop_commit(const topic_partition& at) {
  renewed_.insert(at);
  if (to_commit_.erase(at) == 0) return;
  for (auto& waiter : std::exchange(waiters_, {}))
    waiter->fulfill(result<bool>{commit_dropped(at)});
}

bool group_engine::is_deleted(const group_position& position) const {
  auto& cache = cluster_->metadata();
  auto* known = cache.topic(position.at.topic);
  return known != nullptr ? known->id != position.topic : cache.missing(position.at.topic) != nullptr;
}

void group_engine::send_commits() {
  if (committing_) return;
  if (to_commit_.empty()) {
    for (auto& waiter : std::exchange(waiters_, {}))
      waiter->fulfill(result<bool>{true});
    return;
  }
  if (!place_) return; // when there is one again
  committing_ = true;
  renewed_.clear();
  auto sent = std::exchange(to_commit_, {});
  auto call = place_->member.commitRequest();
  auto list = call.initOffsets(static_cast<unsigned>(sent.size()));
  unsigned i = 0;
  for (auto& [at, position] : sent) {
    auto out = list[i++];
    write(at, out.initAt());
    wire::write(position.topic, out.initTopicId());
    out.setOffset(position.offset);
    out.setEpoch(position.epoch);
    if (!position.metadata.empty()) out.setMetadata(text(position.metadata));
  }
  auto answered = call.send().then([](auto&& answer) { return done(answer); });
  cluster_->run(cluster_->guarded<bool>(place_->at, kj::mv(answered), commit_patience)
                    .then([self = shared_from_this(), sent = std::move(sent),
                           waiters = std::exchange(waiters_, {})](result<bool> answer) mutable {
                      self->committed(answer, std::move(sent), std::move(waiters));
                    }));
}

void group_engine::committed(const result<bool>& answer, std::map<topic_partition, group_position> sent,
                             std::vector<waiter> waiters) {
  committing_ = false;
  auto step = answer.ok() ? next_step::give_up : judge(answer.error());
  if (step == next_step::give_up || step == next_step::end || out_ || ended_) {
    for (auto& waiter : waiters)
      waiter->fulfill(result<bool>{answer});
    if (!ended_) send_commits();
    return;
  }
  // The offsets of a deleted topic can never be stored, and would hold up all others.
  size_t discarded = 0;
  if (answer.error().code == ec::unknown_partition) {
    discarded = std::erase_if(sent, [&](auto& entry) { return is_deleted(entry.second); });
    if (discarded == 0) cluster_->refresh();
  }
  // The commit may have been stored: it is repeated, with the next membership if this one has ended.
  for (auto& [at, position] : sent) {
    if (!renewed_.contains(at))
      to_commit_.emplace(at, std::move(position));
    else
      for (auto& waiter : std::exchange(waiters, {}))
        waiter->fulfill(result<bool>{commit_dropped(at)});
  }
  std::move(waiters_.begin(), waiters_.end(), std::back_inserter(waiters));
  waiters_ = std::move(waiters);
  if (discarded > 0) send_commits();
}

// -- the end ---

kj::Promise<result<bool>> group_engine::leave(std::vector<group_position> processed) {
  return commit(std::move(processed))
      .then([self = shared_from_this()](result<bool> stored) -> kj::Promise<result<bool>> {
        if (!self->place_) return stored;
        auto at = self->place_;
        self->out_ = true;
        self->leave_place();
        auto sent = at->member.leaveRequest().send().then([](auto&& answer) { return done(answer); });
        return self->cluster_->guarded<bool>(at->at, kj::mv(sent)).then([stored, at](result<bool> left) {
          return stored.ok() ? left : stored;
        });
      });
}

void group_engine::end(const error& why) {
  if (ended_) return;
  leave_place();
  ended_ = true;
  confirmed_.clear();
  for (auto& waiter : std::exchange(waiters_, {}))
    waiter->fulfill(result<bool>{why});
  alarm_.stop();
  topics_alarm_.stop();
  std::lock_guard lock{mutex_};
  failure_ = why;
}

} // namespace pessoa::client
