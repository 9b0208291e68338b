#include "client/rpc/consumer_engine.hpp"

#include "client/rpc/wire_words.hpp"
#include "client/runtime.hpp"
#include "schema/batch/marker.hpp"
#include "schema/limits.hpp"
#include "schema/wire/convert.hpp"

#include <algorithm>

namespace pessoa::client {

namespace {

fetch_settings settings_for_plan(const client_config& c) {
  fetch_settings s;
  s.bytes_max = std::min(c.partition_fetch_bytes_max, c.fetch_ahead_bytes_max);
  s.ahead_bytes_max = c.fetch_ahead_bytes_max;
  s.wait = c.fetch_wait;
  s.reset = c.reset;
  s.backoff = {c.backoff, c.backoff_max};
  s.has_rack = !c.rack.empty();
  s.group = c.group;
  return s;
}

// The engine connects to whichever node a topic's metadata names.
result<std::shared_ptr<link>> link_to_follower(engine& cluster, const known_topic& topic, int32_t node) {
  known_topic served;
  served.info.name = topic.info.name;
  served.info.partitions.emplace_back().leader = node;
  return cluster.leader(link_role::consume, served, 0);
}

} // namespace

bytes without_aborted(bytes batches, wire::Fetched::Reader answer) {
  std::vector<aborted_range> ranges;
  for (auto in : answer.getAborted())
    ranges.push_back({producer_id{in.getProducerId()}, offset{in.getFirst()}, offset{in.getMarker()}});
  return pessoa::without_aborted(std::move(batches), ranges);
}

deletion_marks marks_of(wire::Fetched::Reader answer) {
  return {answer.getTombstonesEnd(), answer.getUnclassifiedEnd(), answer.getCleanedByAll()};
}

kj::Promise<result<place_found>> offset_call(link& at, const topic_id& topic, int32_t partition,
                                             const place_to_find& place, bool committed) {
  auto call = at.consumer().offsetRequest();
  auto request = call.initRequest();
  wire::write(topic, request.initTopic());
  request.setPartition(partition);
  request.setCommitted(committed);
  auto where = request.getAt();
  if (std::holds_alternative<at_start>(place))
    where.setStart();
  else if (std::holds_alternative<at_end>(place))
    where.setEnd();
  else
    where.setTime(std::get<at_time>(place).ms);
  return call.send().then([](capnp::Response<wire::Consumer::OffsetResults>&& r) -> result<place_found> {
    if (r.hasError()) return error_of(r.getError());
    auto in = r.getResult();
    place_found out;
    if (in.getOffset() >= 0) out.offset = in.getOffset();
    out.log_end = in.getLogEnd();
    out.epoch = in.getEpoch();
    return out;
  });
}

consumer_engine::consumer_engine(std::shared_ptr<engine> cluster, client_config config)
    : cluster_(std::move(cluster)), config_(std::move(config)), plan_(settings_for_plan(config_)),
      alarm_(cluster_->loop(), cluster_->time(), [this] { pump(); }) {}

// -- the polling thread ---

void consumer_engine::assign(const std::vector<std::pair<topic_partition, topic_id>>& partitions) {
  {
    std::lock_guard lock{mutex_};
    plan_.assign(partitions);
  }
  wake();
}

std::vector<topic_partition> consumer_engine::assignment() const {
  std::lock_guard lock{mutex_};
  return plan_.assignment();
}

namespace {
error not_assigned(const topic_partition& at) {
  return {ec::invalid_argument, to_string(at) + " is not assigned to this consumer"};
}
} // namespace

result<void> consumer_engine::pause(const topic_partition& at, bool paused) {
  {
    std::lock_guard lock{mutex_};
    if (!plan_.assigned(at)) return not_assigned(at);
    if (paused && current_
        && current_->of().at == at) { // half read: the rest is fetched again when it is wanted
      bool wanted = plan_.generation(at) == current_->of().generation;
      plan_.release(current_->of());
      if (wanted) plan_.seek(at, current_->position());
      current_.reset();
    }
    plan_.pause(at, paused);
  }
  wake();
  return {};
}

result<void> consumer_engine::seek(const topic_partition& at, int64_t offset, int32_t epoch,
                                   const std::optional<deletion_watch>& deletions) {
  if (offset < 0) return {ec::invalid_argument, "offset " + std::to_string(offset) + " is below 0"};
  {
    std::lock_guard lock{mutex_};
    if (!plan_.assigned(at)) return not_assigned(at);
    plan_.seek(at, offset, epoch, deletions);
  }
  wake();
  return {};
}

result<void> consumer_engine::seek(const topic_partition& at, place_to_find place) {
  {
    std::lock_guard lock{mutex_};
    if (!plan_.assigned(at)) return not_assigned(at);
    plan_.seek(at, place);
  }
  wake();
  return {};
}

result<std::optional<int64_t>> consumer_engine::position(const topic_partition& at) const {
  std::lock_guard lock{mutex_};
  if (!plan_.assigned(at)) return not_assigned(at);
  return plan_.position(at);
}

int32_t consumer_engine::epoch(const topic_partition& at, int64_t position) const {
  std::lock_guard lock{mutex_};
  return plan_.assigned(at) ? plan_.epoch(at, position) : -1;
}

std::optional<int64_t> consumer_engine::truncated_at(const topic_partition& at) const {
  const std::lock_guard lock{mutex_};
  return plan_.assigned(at) ? plan_.truncated_at(at) : std::nullopt;
}

deletion_watch consumer_engine::deletions(const topic_partition& at) const {
  const std::lock_guard lock{mutex_};
  return plan_.assigned(at) ? plan_.deletions(at) : deletion_watch{};
}

void consumer_engine::truncated(const topic_partition& at, int64_t offset) {
  {
    const std::lock_guard lock{mutex_};
    if (plan_.assigned(at)) plan_.truncated(at, offset);
    plan_.rewind_truncated();
  }
  wake();
}

std::vector<std::string> consumer_engine::troubles() const {
  std::lock_guard lock{mutex_};
  return plan_.troubles();
}

result<records> consumer_engine::take() {
  std::vector<received> entries;
  std::vector<std::shared_ptr<const void>> owners;
  std::optional<error> failure;
  bool released = false;
  while (entries.size() < config_.poll_records_max && !failure) {
    {
      std::lock_guard lock{mutex_};
      if (closed_) return *closed_;
      if (entries.empty()) released |= plan_.rewind_truncated();
      if (current_) {
        // There was a seek or another assignment since: the rest is dropped.
        auto& of = current_->of();
        if (!plan_.assigned(of.at) || plan_.generation(of.at) != of.generation) {
          plan_.release(of);
          released = true;
          current_.reset();
        }
      }
      if (!current_) {
        auto next = plan_.take();
        if (!next) break;
        current_.emplace(std::move(*next));
      }
    }
    const auto before = entries.size();
    auto read = current_->read(config_.poll_records_max - before, entries, owners);
    if (entries.size() > before && !config_.group.empty())
      returned_.try_emplace(current_->of().at, entries[before].offset);
    std::lock_guard lock{mutex_};
    bool wanted = plan_.advance(current_->of(), current_->position());
    if (!read.ok()) {
      failure = read.error();
      if (wanted)
        plan_.seek(current_->of().at, current_->position()); // fetched anew: the node may have a good copy
    }
    if (failure || current_->done()) {
      released |= plan_.release(current_->of()) || failure.has_value();
      current_.reset();
    }
  }
  if (released) wake();
  if (!entries.empty() && failure)
    return records{std::move(entries), std::move(owners)}; // the error comes again
  if (failure) return *failure;
  if (entries.empty()) {
    std::lock_guard lock{mutex_};
    failure = plan_.take_error();
  }
  if (!failure) return records{std::move(entries), std::move(owners)};
  wake(); // its partition may ask again
  return *failure;
}

std::vector<offset_gap> consumer_engine::take_gaps() {
  const std::lock_guard lock{mutex_};
  return plan_.take_gaps();
}

std::vector<missed_deletions> consumer_engine::take_missed_deletions() {
  const std::lock_guard lock{mutex_};
  return plan_.take_missed_deletions();
}

result<partition_read> consumer_engine::take_from(const topic_partition& at) {
  std::unique_lock lock{mutex_};
  if (closed_) return *closed_;
  auto read = plan_.take_from(at);
  lock.unlock();
  if (read.ok() && read->data) wake();
  return read;
}

void consumer_engine::changed() {
  {
    std::lock_guard lock{wait_mutex_};
    ++changes_;
  }
  wait_.notify_all();
}

void consumer_engine::wait_for_change(uint64_t seen, duration limit) {
  std::unique_lock lock{wait_mutex_};
  current_runtime().wait(
      lock, wait_, [&] { return changes_.load() != seen; }, limit);
}

void consumer_engine::wake() {
  if (pump_posted_.exchange(true)) return;
  cluster_->loop().post([self = weak_from_this()] {
    if (auto here = self.lock()) {
      here->pump_posted_ = false;
      here->pump();
    }
  });
}

// -- the loop ---

void consumer_engine::look_again() {
  auto& cache = cluster_->metadata();
  bool lost = false;
  {
    std::lock_guard lock{mutex_};
    if (closed_) return;
    for (auto& at : plan_.assignment()) {
      auto* known = cache.topic(at.topic);
      if (known && static_cast<size_t>(at.partition) < known->info.partitions.size())
        plan_.led_in(at, known->info.partitions[static_cast<size_t>(at.partition)].epoch);
      if (!known) {
        if (auto* why = cache.missing(at.topic)) {
          plan_.lost(at, *why);
          lost = true;
        }
      }
    }
    plan_.retry_now();
  }
  if (lost) changed();
  pump();
}

void consumer_engine::pump() {
  std::vector<fetch_plan::question> questions;
  {
    std::lock_guard lock{mutex_};
    if (closed_) return;
    questions = plan_.questions(cluster_->now());
  }
  by_link<call_ptr> fetches;
  for (auto& q : questions)
    ask(q, fetches);
  for (const auto& [at, calls] : fetches.take())
    send_fetches(at, calls);
  std::optional<instant> wakeup;
  {
    std::lock_guard lock{mutex_};
    wakeup = plan_.next_wakeup();
  }
  if (wakeup) alarm_.set(*wakeup);
}

void consumer_engine::ask(const fetch_plan::question& q, by_link<call_ptr>& fetches) {
  auto* known = cluster_->metadata().topic(q.at.topic);
  if (!known) cluster_->follow(q.at.topic);
  if (known && known->id != q.topic) {
    {
      std::lock_guard lock{mutex_};
      plan_.lost(q.at, {ec::unknown_topic_id, "topic " + q.at.topic + " was deleted and recreated"});
    }
    changed();
    return;
  }
  const auto* fetch = std::get_if<fetch_plan::ask_fetch>(&q.what);
  const auto follower = fetch != nullptr ? fetch->target.follower : std::nullopt;
  auto got =
      !known ? result<std::shared_ptr<link>>{ec::leader_not_available, "no metadata of topic " + q.at.topic}
      : follower ? link_to_follower(*cluster_, *known, *follower)
                 : cluster_->leader(link_role::consume, *known, q.at.partition);
  if (!got.ok()) {
    auto why = got.error();
    if (auto& trouble = cluster_->metadata_trouble(); trouble && why.code == ec::leader_not_available)
      why = *trouble;
    std::lock_guard lock{mutex_};
    (void)plan_.not_asked(q.id, why, cluster_->now(), cluster_->random());
    return;
  }
  auto at = *got;
  if (fetch == nullptr) return ask_place(q, at, std::get<place_to_find>(q.what));
  // At the end of the log no batch tells the epoch.
  if (fetch->epoch < 0 && fetch->offset > 0 && !follower) ask_place(q, at, at_end{});
  auto call = std::make_shared<fetch_call>(fetch_call{q.id, at, q.topic, q.at.partition, *fetch, {}});
  // Told the rack, a leader in it that has since become a follower would serve on, and pass for the leader.
  if (const auto* node = cluster_->metadata().node(at->node());
      !follower && node != nullptr && node->rack == config_.rack)
    call->what.target.names_rack = false;
  fetches.add(at, std::move(call));
}

// Beside a fetch, only the epoch of the answer counts.
void consumer_engine::ask_place(const fetch_plan::question& q, const std::shared_ptr<link>& at,
                                const place_to_find& place) {
  const bool is_sought = std::holds_alternative<place_to_find>(q.what);
  auto call = kj::evalNow(
      [&] { return offset_call(*at, q.topic, q.at.partition, place, is_sought && config_.read_committed); });
  auto take_answer = [self = shared_from_this(), q, is_sought](const result<place_found>& answer) {
    using found = result<std::optional<int64_t>>;
    fetch_plan::effect effect;
    {
      const std::lock_guard lock{self->mutex_};
      if (is_sought)
        effect = self->plan_.place_answered(q.id, answer ? found{answer->offset} : found{answer.error()},
                                            self->cluster_->now(), self->cluster_->random());
      if (answer) self->plan_.epoch_found(q, answer->offset.value_or(-1), answer->epoch);
    }
    self->follow_up(effect);
  };
  cluster_->run(cluster_->guarded<place_found>(at, kj::mv(call)).then(std::move(take_answer)));
}

void consumer_engine::follow_up(const fetch_plan::effect& effect) {
  if (effect.refresh) cluster_->leader_refused();
  if (effect.ready) changed();
  pump();
}

std::optional<std::string> consumer_engine::check_invariants() {
  std::lock_guard lock{mutex_};
  return plan_.check_invariants();
}

void consumer_engine::end(const error& why) {
  {
    std::lock_guard lock{mutex_};
    if (closed_) return;
    closed_ = why;
    plan_.assign({});
  }
  alarm_.stop();
  changed();
}

} // namespace pessoa::client
