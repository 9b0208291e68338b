#include "client/rpc/engine.hpp"

#include "client/rpc/wire_words.hpp"
#include "schema/wire/convert.hpp"

#include <algorithm>

namespace pessoa::client {

namespace {
constexpr duration news_time = std::chrono::seconds{30}; // how long questions for changes follow one another
constexpr duration refusals_max = std::chrono::seconds{2}; // before the source of metadata counts as stale
// Without a controller every node is isolated, and the client must not circle among them.
constexpr duration isolated_leave_interval = std::chrono::milliseconds{500};
} // namespace

engine::engine(environment env, client_config config)
    : env_(env), config_(std::move(config)), backoff_{config_.backoff, config_.backoff_max},
      refresh_alarm_(*env.loop, *env.time, [this] { ask_metadata(); }),
      redial_alarm_(*env.loop, *env.time, [this] { tell_parts(); }),
      calls_alarm_(*env.loop, *env.time, [this] { check_calls(); }),
      tasks_(std::make_unique<kj::TaskSet>(static_cast<kj::TaskSet::ErrorHandler&>(*this))) {
  if (auto raw = parse_uuid(config_.cluster)) cluster_ = cluster_id{*raw};
}

engine::~engine() noexcept(false) {
  for (const auto& [time, call] : watched_calls_)
    call->forget_engine();
}

void engine::taskFailed(kj::Exception&&) {} // what matters was turned into an error before it came here

// -- life ---

void engine::start(std::function<void(result<void>)> done) {
  if (!config_.cluster.empty() && cluster_.is_nil()) {
    done({ec::invalid_config, "cluster.id '" + config_.cluster + "' is not a cluster's id"});
    return;
  }
  for (auto& address : config_.bootstrap)
    if (auto parsed = parse_host_port(address); !parsed.ok()) {
      done(error{ec::invalid_config, "bootstrap.servers: " + parsed.error().message});
      return;
    }
  try_start(std::make_shared<std::function<void(result<void>)>>(std::move(done)),
            now() + config_.bootstrap_wait, 1);
}

void engine::try_start(std::shared_ptr<std::function<void(result<void>)>> done, instant deadline,
                       uint32_t attempt) {
  run(control_link().then([this, done, deadline, attempt](got_link got) {
    if (got.ok()) {
      cluster_ = (*got)->cluster();
      cache_.at_least((*got)->index());
      refresh();
      (*done)({});
      return;
    }
    auto& e = got.error();
    bool passing = e.category == error_category::refresh || e.category == error_category::retriable;
    if (!passing || stopped_ || now() >= deadline) {
      (*done)(e);
      return;
    }
    run(pause(attempt).then([this, done, deadline, attempt] { try_start(done, deadline, attempt + 1); }));
  }));
}

void engine::stop() {
  if (stopped_) return;
  stopped_ = true;
  error why{ec::shutting_down, "the cluster's connection was closed"};
  why.category = error_category::fatal;
  end_parts(why);
  tell_control_waiters(why);
  if (control_) control_->kill(why);
  control_ = nullptr;
  for (auto& entry : slots_)
    if (entry.second.current) entry.second.current->kill(why);
  slots_.clear();
  std::vector<std::shared_ptr<link>> in_use; // a control link that was left may still have calls
  for (const auto& [time, call] : watched_calls_)
    in_use.push_back(call->at());
  for (const auto& each : in_use)
    each->kill(why);
  calls_alarm_.stop();
  refresh_alarm_.stop();
  redial_alarm_.stop();
}

void engine::end_parts(const error& why) {
  for (const auto& part : std::exchange(parts_, {}))
    part->end(why);
}

void engine::add(std::shared_ptr<engine_part> part) { parts_.push_back(std::move(part)); }
void engine::remove(const engine_part* part) {
  std::erase_if(parts_, [&](const auto& p) { return p.get() == part; });
}

bool engine::has_open_transaction(const topic_partition& at, instant since) const {
  return std::ranges::any_of(parts_, [&](const auto& part) { return part->has_open_transaction(at, since); });
}

std::optional<std::string> engine::check_invariants() const {
  for (auto& part : parts_)
    if (auto broken = part->check_invariants()) return broken;
  auto is_strange = [this](const std::shared_ptr<link>& to) {
    return to && to->ready() && !cluster_.is_nil() && to->cluster() != cluster_;
  };
  bool any = is_strange(control_) || std::any_of(slots_.begin(), slots_.end(), [&](auto& entry) {
               return is_strange(entry.second.current);
             });
  if (any) return "a link to another cluster is in use";
  return std::nullopt;
}

void engine::tell_parts() {
  if (telling_ || stopped_) return;
  telling_ = true;
  // Later, because the code that caused the change may still be running.
  run(kj::evalLater([this] {
    telling_ = false;
    auto waiters = kj::mv(change_waiters_);
    change_waiters_.clear();
    for (auto& waiter : waiters)
      waiter->fulfill();
    auto parts = parts_;
    for (auto& part : parts)
      part->look_again();
  }));
}

kj::Promise<void> engine::pause(uint32_t failures) {
  auto wait = backoff_.pause(std::max(failures, 1u), random());
  return loop().timer().afterDelay(wait.count() * kj::NANOSECONDS);
}

kj::Promise<void> engine::change_or_pause(uint32_t failures) {
  // Those whose pause was over before anything changed.
  std::erase_if(change_waiters_, [](auto& waiter) { return !waiter->isWaiting(); });
  auto pair = kj::newPromiseAndFulfiller<void>();
  change_waiters_.push_back(kj::mv(pair.fulfiller));
  return pair.promise.exclusiveJoin(pause(failures));
}

// -- the control link ---

std::shared_ptr<link> engine::control() const { return control_ && control_->ready() ? control_ : nullptr; }

link_settings engine::settings_for_link() const {
  return {config_.client_id, cluster_, config_.connect_timeout, env_.login, last_good_.empty()};
}

// First where it worked last, then what the user named, then what the cluster told; at last the one that has just failed.
std::vector<std::string> engine::control_addresses() const {
  std::vector<std::string> all;
  auto add = [&](const std::string& address) {
    if (!address.empty() && std::find(all.begin(), all.end(), address) == all.end()) all.push_back(address);
  };
  add(last_good_);
  for (auto& address : config_.bootstrap)
    add(address);
  for (auto& entry : cache_.nodes())
    add(entry.second.rpc);
  if (auto bad = std::find(all.begin(), all.end(), last_bad_); bad != all.end())
    std::rotate(bad, bad + 1, all.end());
  return all;
}

kj::Promise<engine::got_link> engine::control_link() {
  if (stopped_) return got_link{ec::shutting_down, "the cluster's connection was closed"};
  if (auto ready = control()) return got_link{ready};
  auto pair = kj::newPromiseAndFulfiller<got_link>();
  control_waiters_.push_back(kj::mv(pair.fulfiller));
  if (!control_) {
    round_ = control_addresses();
    std::reverse(round_.begin(), round_.end());
    round_causes_.clear();
    hard_refusal_.reset();
    round_had_outage_ = false;
    dial_next_control();
  }
  return kj::mv(pair.promise);
}

engine::got_link engine::still_ready(got_link told) {
  if (!told.ok() || (*told)->ready()) return told;
  auto why = (*told)->failure().value_or(error{ec::disconnected, "the connection has ended"});
  why.category = error_category::refresh;
  return why;
}

void engine::dial_next_control() {
  while (!round_.empty()) {
    auto address = parse_host_port(round_.back());
    round_.pop_back();
    if (!address.ok()) {
      round_causes_.add(error{address.error()});
      continue;
    }
    control_ = link::open(loop(), *address, link_role::control, settings_for_link());
    control_->on_change([this, at = std::weak_ptr<link>(control_)] {
      if (auto changed = at.lock()) control_changed(changed);
    });
    return;
  }
  error why{ec::disconnected, "no node could be reached", round_causes_.last().reason};
  why.category = error_category::refresh;
  // Another cluster may get the address of a node that is down, and the other nodes may come back.
  if (hard_refusal_ && hard_refusal_->code == ec::wrong_cluster && round_had_outage_ && !last_good_.empty())
    hard_refusal_.reset();
  if (hard_refusal_) why = *hard_refusal_;
  why.last_causes = round_causes_.list();
  if (why.last_causes.size() == 1) {
    if (!hard_refusal_) why.message = round_causes_.last().message;
    why.last_causes.clear();
  }
  tell_control_waiters(why);
}

void engine::control_changed(const std::shared_ptr<link>& l) {
  if (l != control_ || stopped_) return;
  if (l->ready()) {
    last_good_ = l->address();
    last_bad_.clear();
    tell_control_waiters(l);
    tell_parts();
    return;
  }
  auto& why = *l->failure();
  bool was_dialling = !control_waiters_.empty();
  control_ = nullptr;
  round_causes_.add(why);
  if (why.category == error_category::environment || why.category == error_category::request
      || why.category == error_category::fatal)
    hard_refusal_ = why;
  else
    round_had_outage_ = true;
  if (was_dialling)
    dial_next_control();
  else { // it was ready and broke: reconnect before the next request
    last_bad_ = l->address();
    refresh();
  }
}

void engine::leave_control(const std::shared_ptr<link>& silent) {
  if (silent != control_ || stopped_) return;
  control_ = nullptr;
  last_bad_ = silent->address();
  if (refreshing_) { // over that link
    refreshing_ = false;
    ++refresh_round_;
  }
  refresh(true);
  if (!std::exchange(awaiting_news_, false)) return; // likewise
  ++news_round_;
  await_news();
}

void engine::probe_control(const std::shared_ptr<link>& doubtful) {
  if (std::exchange(probing_, true)) return;
  auto answered = kj::evalNow([&] { return metadata_call(*doubtful, {}); })
                      .then([](result<metadata_answer>&&) { return true; })
                      .catch_([](kj::Exception&&) { return true; }) // its end is told elsewhere
                      .attach(std::shared_ptr<link>{doubtful});
  run(answered.exclusiveJoin(after(probe_wait).then([] { return false; }))
          .then([this, doubtful](bool answers) {
            probing_ = false;
            if (!answers) leave_control(doubtful);
          }));
}

void engine::tell_control_waiters(const got_link& got) {
  auto waiters = kj::mv(control_waiters_);
  control_waiters_.clear();
  for (auto& waiter : waiters)
    waiter->fulfill(got_link{got});
}

engine::watched_call::watched_call(engine& cluster, std::shared_ptr<link> at, duration extra,
                                   duration asked_to_wait)
    : cluster_(&cluster), at_(std::move(at)), limit_(cluster.config_.request_timeout + extra),
      slow_after_(std::min<duration>(silence, cluster.config_.request_timeout / 2) + asked_to_wait),
      place_(cluster.watched_calls_.emplace(cluster.now() + slow_after_, this)) {
  if (!cluster.stopped_) cluster.calls_alarm_.set(place_->first);
}

engine::watched_call::~watched_call() {
  if (cluster_ == nullptr) return;
  cluster_->watched_calls_.erase(place_);
  if (is_slow_ && --cluster_->slow_nodes_[at_->node()] == 0) cluster_->slow_nodes_.erase(at_->node());
}

void engine::watched_call::move_to(instant next) {
  cluster_->watched_calls_.erase(place_);
  place_ = cluster_->watched_calls_.emplace(next, this);
}

void engine::watched_call::time_is_up() {
  // The end of a link may destroy this object.
  auto& cluster = *cluster_;
  const auto at = at_;
  if (std::exchange(is_slow_, true)) {
    move_to(instant::max());
    const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(limit_).count();
    return at->kill(
        {ec::disconnected, at->address() + " gave no answer within " + std::to_string(ms) + " ms"});
  }
  move_to(cluster.now() + (limit_ - slow_after_));
  ++cluster.slow_nodes_[at->node()];
  cluster.drop_gone_nodes(); // the word that it is down may have come before
  if (auto control = cluster.control(); control && control->node() == at->node())
    cluster.probe_control(control);
  cluster.leader_moved();
}

void engine::check_calls() {
  while (!stopped_ && !watched_calls_.empty()) {
    const auto [time, call] = *watched_calls_.begin();
    if (time == instant::max()) return;
    if (time > now()) return calls_alarm_.set(time);
    call->time_is_up();
  }
}

error engine::why_thrown(link& at, const kj::Exception& e) {
  if (at.failure()) {
    auto why = *at.failure();
    if (why.category == error_category::refresh)
      why.category = error_category::unknown; // this call was under way
    return why;
  }
  return read_exception(e, at.address());
}

std::optional<error> engine::judge_question(bool always, const error& e, const std::string& what,
                                            uint32_t attempts, cause_list& causes, instant deadline) const {
  if (stopped_ || e.code == ec::shutting_down) {
    if (stopped_) return error{ec::shutting_down, what + ": the cluster's connection was closed"};
  }
  causes.add(e);
  auto step = judge(e);
  // An error about the request itself is an answer, not a reason to ask again. But a leader at another site may hear of a
  // new topic later than this client has.
  constexpr uint32_t attempts_with_unknown_id = 4;
  bool about_it = e.code == ec::unknown_topic || e.code == ec::unknown_partition
                  || (e.code == ec::unknown_topic_id && attempts >= attempts_with_unknown_id);
  if (step == next_step::give_up || step == next_step::end || about_it) return e;
  if (step == next_step::doubt && !always) {
    error why{ec::unknown_result, what + " may have been carried out: " + e.message, e.reason};
    why.attempts = attempts;
    return why;
  }
  if (now() < deadline) return std::nullopt;
  error why{ec::timed_out, what + " was not answered in time", e.reason};
  why.attempts = attempts;
  why.last_causes = causes.list();
  return why;
}

// -- leaders ---

result<std::shared_ptr<link>> engine::leader(link_role role, const known_topic& topic, int32_t partition) {
  if (stopped_) return {ec::shutting_down, "the cluster's connection was closed"};
  const auto name = [&] { return to_string(topic_partition{topic.info.name, partition}); };
  if (partition < 0 || static_cast<size_t>(partition) >= topic.info.partitions.size()) {
    refresh(); // it may have been added since
    return {ec::unknown_partition, "there is no partition " + name()};
  }
  auto id = topic.info.partitions[static_cast<size_t>(partition)].leader;
  if (id < 0) {
    leader_moved();
    return {ec::leader_not_available, name() + " has no leader"};
  }
  // A node that serves us is reachable where we reach it, whatever it says of its address, unless that is a load balancer.
  auto& place = slots_[{role, id}];
  const auto* node = cache_.node(id);
  const auto advertised = node != nullptr ? node->rpc : std::string{};
  const bool has_met_other_node = place.last_failure && place.last_failure->code == ec::unknown_node;
  const auto at_hand = control();
  const bool uses_control_address =
      at_hand && at_hand->node() == id && (!has_met_other_node || advertised.empty());
  const auto address = uses_control_address ? at_hand->address() : advertised;
  if (address.empty()) {
    refresh();
    return {ec::leader_not_available,
            "node " + std::to_string(id) + ", which leads " + name()
                + ", has no known address: with named listeners, give every node the same names"};
  }
  if (place.current && place.current->ready()) return place.current;
  auto waiting = [&] {
    error why{ec::leader_not_available, "not connected to node " + std::to_string(id) + " (" + address + ")"};
    if (place.last_failure) why.message = place.last_failure->message;
    return why;
  };
  if (place.current && place.current->state() == link::phase::dialling) return waiting();
  if (now() < place.not_before && place.address == address) {
    if (place.last_failure && place.last_failure->code == ec::unsupported_version) return *place.last_failure;
    redial_alarm_.set(place.not_before);
    return waiting();
  }
  auto parsed = parse_host_port(address);
  if (!parsed.ok())
    return {ec::leader_not_available, "node " + std::to_string(id) + ": " + parsed.error().message};
  place.address = address;
  place.current = link::open(loop(), *parsed, role, settings_for_link());
  place.current->on_change([this, role, id, is_advertised = address == advertised,
                            at = std::weak_ptr<link>(place.current)] {
    auto changed = at.lock();
    auto& here = slots_[{role, id}];
    if (!changed || changed != here.current || stopped_) return;
    if (changed->ready() && !is_advertised && changed->node() != id)
      return changed->kill(
          {ec::unknown_node, changed->address() + " now leads to node " + std::to_string(changed->node())});
    if (changed->ready()) {
      here.failures = 0;
      here.last_failure.reset();
    } else {
      here.last_failure = changed->failure();
      here.current = nullptr;
      here.not_before = now() + backoff_.pause(++here.failures, random());
      leader_moved(); // the leader may be somewhere else by now
      if (changed->failure()->code == ec::unsupported_version) end_parts(*changed->failure());
    }
    tell_parts();
  });
  return waiting();
}

// -- metadata ---

void engine::follow(const std::string& topic) {
  if (followed_.insert(topic).second) refresh(true);
}

void engine::follow_to_write(const std::string& topic) {
  if (cache_.topic(topic) != nullptr) return follow(topic);
  cache_.forget_missing(topic); // what is asked now is answered anew
  followed_.insert(topic);
  if (to_create_.insert(topic).second) refresh(true);
}

void engine::refresh(bool at_once) {
  if (stopped_) return;
  if (refreshing_) {
    (at_once ? refresh_at_once_ : refresh_again_) = true;
    return;
  }
  auto at = now();
  if (!at_once && last_refresh_ != instant{})
    at = std::max(at, last_refresh_ + backoff_.pause(std::max(refresh_failures_, 1u), random()));
  refresh_alarm_.set(at);
}

void engine::ask_metadata() {
  if (stopped_ || refreshing_) return;
  refreshing_ = true;
  refresh_again_ = refresh_at_once_ = false;
  last_refresh_ = now();
  metadata_question q;
  q.create = !to_create_.empty();
  auto& names = q.create ? to_create_ : followed_;
  q.names.assign(names.begin(), names.end());
  auto call = control_link().then([this, q](got_link told) -> kj::Promise<result<metadata_answer>> {
    auto got = still_ready(std::move(told));
    if (!got.ok()) return result<metadata_answer>{got.error()};
    return guarded<metadata_answer>(*got, metadata_call(**got, q));
  });
  run(call.then([this, q, round = refresh_round_](result<metadata_answer> answer) {
    metadata_answered(q, round, answer);
  }));
}

void engine::leader_moved() {
  refresh();
  news_until_ = now() + news_time;
  await_news();
}

// A node that is cut off, or whose disk hangs, answers promptly and never names the new leader.
void engine::leader_refused() {
  if (!refusals_ || refusals_->index != cache_.index() || now() - refusals_->last > news_time)
    refusals_ = refusals{cache_.index(), now(), now()};
  refusals_->last = now();
  if (auto at = control(); at && cache_.nodes().size() > 1 && now() - refusals_->first >= refusals_max) {
    refusals_.reset();
    leave_control(at);
  }
  leader_moved();
}

void engine::leave_if_isolated(const error& answer) {
  auto at = control();
  if (answer.code != ec::leader_not_available || !at || cache_.nodes().size() < 2) return;
  if (left_isolated_at_ && now() - *left_isolated_at_ < isolated_leave_interval) return;
  left_isolated_at_ = now();
  leave_control(at);
}

void engine::await_news() {
  if (stopped_ || awaiting_news_ || followed_.empty() || cache_.index() < metadata_index{0}) return;
  awaiting_news_ = true;
  news_asked_ = now();
  metadata_question q;
  q.newer = true;
  q.names.assign(followed_.begin(), followed_.end());
  using answer_of = result<metadata_answer>;
  run(control_link()
          .then([this, q](got_link told) -> kj::Promise<answer_of> {
            auto got = still_ready(std::move(told));
            if (!got.ok()) return answer_of{got.error()};
            auto at = *got;
            auto silent = after(news_wait + silence).then([this, at]() -> answer_of {
              leave_control(at);
              return error{ec::disconnected, at->address() + " is silent"};
            });
            return kj::evalNow([&] { return metadata_call(*at, q); })
                .catch_([at](kj::Exception&& e) -> answer_of { return why_thrown(*at, e); })
                .exclusiveJoin(kj::mv(silent))
                .attach(std::shared_ptr<link>{at});
          })
          .then([this, q, round = news_round_](answer_of answer) { news(q, round, answer); }));
}

void engine::news(const metadata_question& q, uint64_t round, const result<metadata_answer>& answer) {
  if (round != news_round_) return; // another node has been asked since
  awaiting_news_ = false;
  if (stopped_) return;
  bool fresh = answer.ok() && answer->index > cache_.index();
  if (answer.ok() && take(q, *answer) == metadata_cache::verdict::taken) {
    drop_gone_nodes();
    tell_parts();
  }
  if (!answer.ok()) leave_if_isolated(answer.error());
  if (now() >= news_until_ && slow_nodes_.empty()) return;
  // The node that was asked may be the one that has died: the next one is asked at once. The second question may still
  // have gone to the dead one, whose connection had not ended yet.
  news_failures_ = answer.ok() ? 0 : news_failures_ + 1;
  // A node without news answers in its own time. One that does so at once is asked with pauses.
  if (const auto rest = fresh ? news_pause(*answer, now() - (news_until_ - news_time)) : duration{0};
      rest > duration{0})
    run(after(rest).then([this] { await_news(); }));
  else if (fresh || (news_failures_ > 0 && news_failures_ <= 2) || now() - news_asked_ >= news_wait / 2)
    await_news();
  else // without a node to ask, a new connection ends the pause
    run((answer.ok() ? pause(1) : change_or_pause(1)).then([this] { await_news(); }));
}

// A node that is silent, and that the cluster counts on no more: what waits there can only be repeated elsewhere.
void engine::drop_gone_nodes() {
  for (auto& [key, place] : slots_) {
    auto id = key.second;
    auto* node = cache_.node(id);
    if (!place.current || !place.current->ready() || slow_nodes_.count(id) == 0) continue;
    if (node != nullptr && node->state == "up") continue;
    auto gone = place.current; // its end changes the place
    loop().post([gone, id] {
      gone->kill({ec::disconnected, gone->address() + " does not respond, and the cluster has fenced node "
                                        + std::to_string(id)});
    });
  }
}

kj::Promise<result<metadata_answer>> engine::metadata_call(link& at, const metadata_question& q) {
  auto asked = at.session().metadataRequest();
  auto request = asked.initRequest();
  auto list = request.initTopics(static_cast<capnp::uint>(q.names.size()));
  capnp::uint index = 0;
  for (auto& name : q.names)
    list.set(index++, text(name));
  request.setAll(q.all);
  request.setInParts(q.all);
  if (!q.after.is_nil()) wire::write(q.after, request.initAfter());
  request.setCreate(q.create);
  request.setAtLeast(cache_.index().value() + (q.newer ? 1 : 0));
  auto patience = q.newer ? news_wait : config_.request_timeout / 2;
  request.setTimeoutMs(
      static_cast<uint32_t>(std::chrono::duration_cast<std::chrono::milliseconds>(patience).count()));
  auto answered = asked.send().then(
      [all = q.all](capnp::Response<wire::Session::MetadataResults>&& answer) -> result<metadata_answer> {
        if (answer.hasError()) return error_of(answer.getError());
        return read_metadata(answer.getMetadata(), all);
      });
  return answered.then([this, &at, q](result<metadata_answer> part) -> kj::Promise<result<metadata_answer>> {
    if (!part.ok() && part.error().code == ec::message_too_large && q.names.size() > 1)
      return in_halves(at, q);
    if (!part.ok() || !part->more) return part;
    return add_parts(at, q, std::move(*part));
  });
}

kj::Promise<result<metadata_answer>> engine::in_halves(link& at, metadata_question q) {
  using answer_of = result<metadata_answer>;
  if (!at.ready())
    return answer_of{at.failure().value_or(error{ec::disconnected, "the connection has ended"})};
  auto rest = q;
  rest.names.erase(rest.names.begin(), rest.names.begin() + std::ssize(q.names) / 2);
  q.names.resize(q.names.size() / 2);
  auto both = kj::heapArrayBuilder<kj::Promise<answer_of>>(2);
  both.add(metadata_call(at, q));
  both.add(metadata_call(at, rest));
  return kj::joinPromises(both.finish()).then([](kj::Array<answer_of> halves) -> answer_of {
    PESSOA_TRY(auto all, std::move(halves[0]));
    PESSOA_TRY(auto other, std::move(halves[1]));
    if (other.index < all.index) std::swap(all, other);
    std::ranges::move(other.topics, std::back_inserter(all.topics));
    std::ranges::move(other.missing, std::back_inserter(all.missing));
    return all;
  });
}

kj::Promise<result<metadata_answer>> engine::add_parts(link& at, metadata_question q,
                                                       metadata_answer so_far) {
  // A node that sends the same part again would never come to an end.
  if (so_far.topics.empty() || so_far.topics.back().id <= q.after)
    return result<metadata_answer>{ec::malformed_message,
                                   "the node's paged list of topics makes no progress"};
  if (!at.ready())
    return result<metadata_answer>{
        at.failure().value_or(error{ec::disconnected, "the connection has ended"})};
  q.after = so_far.topics.back().id;
  return metadata_call(at, q).then(
      [all = std::move(so_far)](result<metadata_answer> rest) mutable -> result<metadata_answer> {
        if (!rest.ok()) return rest;
        std::move(rest->topics.begin(), rest->topics.end(), std::back_inserter(all.topics));
        all.more = false;
        return std::move(all);
      });
}

metadata_cache::verdict engine::take(const metadata_question& q, const metadata_answer& answer) {
  auto verdict = cache_.apply(answer);
  if (verdict != metadata_cache::verdict::taken) return verdict;
  for (auto at = to_create_.begin(); at != to_create_.end();) {
    // That a topic is missing means nothing to its writer before a node was asked to create it.
    if (!q.create) cache_.forget_missing(*at);
    if (cache_.topic(*at) || cache_.missing(*at))
      at = to_create_.erase(at);
    else
      ++at;
  }
  // A list of all topics drops those that it lacks from the cache, also internal ones that the user may ask for but not list.
  const auto is_unknown = [this](const std::string& name) {
    return !cache_.topic(name) && !cache_.missing(name);
  };
  if (q.all && std::any_of(followed_.begin(), followed_.end(), is_unknown)) refresh(true);
  return verdict;
}

kj::Promise<result<metadata_answer>> engine::ask_metadata_of(metadata_question q) {
  return ask<metadata_answer>("asking for metadata", repeat::always, [this, q = std::move(q)](link& at) {
    return metadata_call(at, q).then([this, q](result<metadata_answer> answer) -> result<metadata_answer> {
      if (!answer.ok()) leave_if_isolated(answer.error());
      if (answer.ok() && take(q, *answer) == metadata_cache::verdict::too_old)
        return {ec::overloaded, "the node answered with metadata older than already known"};
      // A topic that could not be created for a passing reason: asked again.
      if (answer.ok() && q.create)
        for (auto& entry : answer->missing)
          if (entry.second.category == error_category::retriable) return entry.second;
      return answer;
    });
  });
}

kj::Promise<result<known_topic>> engine::topic(const std::string& name, purpose why) {
  metadata_question q;
  q.names.push_back(name);
  q.create = why == purpose::write;
  return ask_metadata_of(std::move(q)).then([name](result<metadata_answer> answer) -> result<known_topic> {
    PESSOA_TRY(auto found, answer);
    for (auto& topic : found.topics)
      if (topic.info.name == name) return topic;
    for (auto& entry : found.missing)
      if (entry.first == name) return entry.second;
    return {ec::malformed_message, "the node returned no metadata for topic " + name};
  });
}

kj::Promise<result<std::vector<known_topic>>> engine::all_topics() {
  metadata_question q;
  q.all = true;
  return ask_metadata_of(std::move(q))
      .then([](result<metadata_answer> answer) -> result<std::vector<known_topic>> {
        PESSOA_TRY(auto found, answer);
        std::sort(found.topics.begin(), found.topics.end(),
                  [](const auto& a, const auto& b) { return a.info.name < b.info.name; });
        return std::move(found.topics);
      });
}

void engine::metadata_answered(const metadata_question& q, uint64_t round,
                               const result<metadata_answer>& answer) {
  if (round != refresh_round_) return;
  refreshing_ = false;
  if (stopped_) return;
  bool taken = answer.ok() && take(q, *answer) == metadata_cache::verdict::taken;
  bool settled = taken; // every partition we follow has a leader
  bool others = false;  // followed, and not asked for this time
  if (taken) {
    metadata_trouble_.reset();
    drop_gone_nodes();
    for (auto& topic : answer->topics)
      for (auto& partition : topic.info.partitions)
        settled = settled && partition.leader >= 0;
    for (auto& entry : answer->missing) {
      if (cache_.missing(entry.first)) followed_.erase(entry.first); // the next use follows it again
      if (to_create_.count(entry.first) > 0) metadata_trouble_ = entry.second;
    }
    if (!to_create_.empty() && q.create) settled = false;
    for (auto& name : followed_)
      others =
          others
          || (q.create && !std::binary_search(q.names.begin(), q.names.end(), name)); // sorted, from a set
  } else {
    metadata_trouble_ = answer.ok()
                            ? error{ec::overloaded, "a node answered with metadata older than already known"}
                            : answer.error();
    if (!answer.ok()) leave_if_isolated(answer.error());
  }
  refresh_failures_ = settled ? 0 : refresh_failures_ + 1;
  tell_parts();
  if (!taken || (q.create && !to_create_.empty()))
    refresh();
  else if (refresh_at_once_ || others || !to_create_.empty())
    refresh(true);
  else if (refresh_again_)
    refresh();
  else
    refresh_alarm_.set(now() + config_.metadata_max_age);
}

} // namespace pessoa::client
