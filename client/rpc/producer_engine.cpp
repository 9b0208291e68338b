#include "client/rpc/producer_engine.hpp"

#include "client/core/due_header.hpp"
#include "client/rpc/wire_words.hpp"
#include "client/runtime.hpp"
#include "schema/limits.hpp"
#include "schema/topic_config.hpp"
#include "schema/wire/convert.hpp"

#include <algorithm>
#include <limits>

namespace pessoa::client {

namespace {

// The memory of a record beside its bytes: its callback and its time, held until it is answered.
constexpr size_t record_overhead = 48;

queue_settings settings_for_queue(const client_config& c) {
  queue_settings s;
  s.codec = c.codec;
  s.level = c.compression_level;
  s.batch_bytes = c.batch_bytes;
  s.request_bytes_max = c.request_bytes_max;
  s.linger = c.linger;
  s.idempotent = c.idempotent;
  s.in_flight_max = c.in_flight_max;
  s.delivery_timeout = c.delivery_timeout;
  s.backoff = {c.backoff, c.backoff_max};
  return s;
}

} // namespace

producer_engine::producer_engine(std::shared_ptr<engine> cluster, client_config config)
    : cluster_(std::move(cluster)), config_(std::move(config)), queue_settings_(settings_for_queue(config_)),
      random_(cluster_->random()), accepting_(config_.transactional_id.empty()),
      alarm_(cluster_->loop(), cluster_->time(), [this] { ring(); }) {}

// -- any thread ---

result<std::shared_ptr<producer_engine::topic_sink>> producer_engine::find(std::string_view topic) {
  {
    std::shared_lock lock{topics_mutex_};
    if (auto at = topics_.find(topic); at != topics_.end()) return at->second;
  }
  PESSOA_CHECK(check_topic_name(topic));
  std::unique_lock lock{topics_mutex_};
  if (auto at = topics_.find(topic); at != topics_.end()) return at->second;
  if (auto at = refused_.find(topic); at != refused_.end()) {
    auto why = at->second;
    refused_.erase(at);
    return why;
  }
  auto name = std::string{topic};
  if (requested_.emplace(name, false).second)
    cluster_->loop().post([self = weak_from_this(), name] {
      auto here = self.lock();
      if (!here || here->closed_) return;
      here->cluster_->follow_to_write(name);
      {
        // Not before: what the cache said of the name until now is no answer to this question.
        std::unique_lock lock{here->topics_mutex_};
        // The answer to another question may have removed the entry.
        if (auto asked = here->requested_.find(name); asked != here->requested_.end()) asked->second = true;
      }
      here->take_metadata();
    });
  return {ec::overloaded, "the metadata of topic " + pessoa::quoted(topic) + " is being fetched"};
}

result<producer_engine::sink_ptr> producer_engine::choose(topic_sink& topic, const record_ref& record,
                                                          size_t bytes) {
  std::lock_guard lock{topic.mutex};
  auto count = static_cast<int32_t>(topic.partitions.size());
  if (count == 0) return {ec::leader_not_available, "topic " + topic.name + " has no partitions yet"};
  int32_t index = 0;
  if (record.partition) {
    index = *record.partition;
    if (index < 0 || index >= count)
      return {ec::unknown_partition, "topic " + topic.name + " has no partition " + std::to_string(index)
                                         + ", it has " + std::to_string(count)};
  } else if (record.key) {
    PESSOA_TRY(index, place_key(topic, as_bytes(*record.key)));
  } else if (count > 1) {
    bool has_open_batch = false;
    if (const auto current = topic.sticky.due_to_leave()) {
      auto& sink = *topic.partitions[static_cast<size_t>(*current)];
      const std::unique_lock sink_lock{sink.mutex, std::try_to_lock}; // its holder may be compressing
      has_open_batch = sink_lock && sink.queue.has_open_batch();
    }
    std::lock_guard random_lock{random_mutex_};
    index = topic.sticky.without_key(topic.infos, bytes, random_, has_open_batch);
  }
  return topic.partitions[static_cast<size_t>(index)];
}

result<void> producer_engine::append(std::string_view topic, const record_ref& record,
                                     delivery_callback&& done) {
  if (closed_) return {ec::shutting_down, "the producer was closed"};
  if (!accepting_) return outside_transaction();
  pessoa::record_view view;
  if (record.timestamp_ms && *record.timestamp_ms < 0)
    return {ec::invalid_timestamp,
            "a record's timestamp is " + std::to_string(*record.timestamp_ms) + " ms, before 1970"};
  view.time = record.timestamp_ms ? timestamp{*record.timestamp_ms} : cluster_->wall();
  if (record.key) view.key = as_bytes(*record.key);
  if (record.value) view.value = as_bytes(*record.value);
  if (record.headers.size() > headers_per_record_max)
    return {ec::message_too_large, "a record with " + std::to_string(record.headers.size()) + " headers"};
  for (auto& h : record.headers) {
    pessoa::header_view copy{h.key, std::nullopt};
    if (h.value) copy.value = as_bytes(*h.value);
    view.headers.push_back(copy);
  }
  // Before anything is computed from sizes that do not fit.
  if ((record.key ? record.key->size() : 0) > config_.request_bytes_max
      || (record.value ? record.value->size() : 0) > config_.request_bytes_max)
    return {ec::message_too_large, "a key or value is larger than max.request.size, which is "
                                       + std::to_string(config_.request_bytes_max) + " bytes"};

  PESSOA_TRY(auto sink_of_topic, find(topic));
  if (passes_on_due_times_) adapt_due_headers(view.headers, sink_of_topic->due_horizon_ms >= 0);
  std::string due_text;
  if (record.delay || record.due_ms) {
    PESSOA_TRY(due_text, due_header_of(record, topic, sink_of_topic->due_horizon_ms, cluster_->wall()));
    std::erase_if(view.headers, [](const auto& header) { return header.key == due_header; });
    view.headers.push_back({due_header, as_bytes(due_text)});
  }
  auto bytes = batch_builder::upper_bound(view);
  auto limit = config_.request_bytes_max;
  if (auto of_topic = sink_of_topic->message_bytes_max.load(); of_topic != 0)
    limit = std::min(limit, of_topic);
  if (batch_header_size + bytes > limit)
    return {ec::message_too_large, "a record of " + std::to_string(bytes)
                                       + " bytes does not fit into a batch of " + std::to_string(limit)
                                       + " bytes"};
  auto charge = bytes + record_overhead;
  if (charge > config_.buffer_bytes)
    return {ec::message_too_large,
            "a record of " + std::to_string(bytes) + " bytes does not fit into buffer.memory"};
  PESSOA_TRY(auto sink, choose(*sink_of_topic, record, bytes));

  if (buffered_.fetch_add(charge) + charge > config_.buffer_bytes) {
    buffered_.fetch_sub(charge);
    return {ec::overloaded,
            "buffer.memory is full: " + std::to_string(buffered_.load()) + " bytes are queued or in flight"};
  }
  auto due = partition_queue::wake::no;
  {
    std::lock_guard lock{sink->mutex};
    if (closed_ || sink->gone || !accepting_) {
      buffered_.fetch_sub(charge);
      if (closed_) return {ec::shutting_down, "the producer was closed"};
      if (!sink->gone) return outside_transaction();
      return {ec::overloaded, "topic " + pessoa::quoted(topic) + " is being replaced"};
    }
    if (!sink->queue.fits(bytes)) { // max.message.bytes was lowered this moment
      buffered_.fetch_sub(charge);
      return {ec::message_too_large,
              "a record of " + std::to_string(bytes) + " bytes is above the topic's max.message.bytes"};
    }
    due = sink->queue.append(view, charge, std::move(done), cluster_->now(), sink->way);
    ++sink->accepted;
  }
  records_sent_.fetch_add(1, std::memory_order_relaxed);
  if (due == partition_queue::wake::yes) wake(sink);
  return {};
}

void producer_engine::wake(const sink_ptr& sink) {
  if (sink->dirty.exchange(true)) return;
  bool post = false;
  {
    std::lock_guard lock{dirty_mutex_};
    dirty_.push_back(sink);
    post = !drain_posted_;
    drain_posted_ = true;
  }
  if (post)
    cluster_->loop().post([self = weak_from_this()] {
      if (auto here = self.lock()) here->drain_dirty();
    });
}

std::vector<producer_engine::mark> producer_engine::flush() {
  std::vector<mark> marks;
  for (auto& sink : all_sinks()) {
    std::lock_guard lock{sink->mutex};
    if (sink->accepted == sink->told.load()) continue;
    sink->queue.flush();
    marks.push_back({sink, sink->accepted});
  }
  for (auto& m : marks)
    wake(m.at);
  return marks;
}

bool producer_engine::all_told(std::vector<mark>& marks) {
  while (!marks.empty() && marks.back().at->told.load() >= marks.back().accepted)
    marks.pop_back();
  return marks.empty();
}

uint64_t producer_engine::missing(const std::vector<mark>& marks) {
  uint64_t count = 0;
  for (auto& m : marks)
    if (auto told = m.at->told.load(); told < m.accepted) count += m.accepted - told;
  return count;
}

std::optional<error> producer_engine::take_first_error() {
  std::lock_guard lock{error_mutex_};
  auto taken = std::move(first_error_);
  first_error_.reset();
  return taken;
}

void producer_engine::changed() {
  ++changes_;
  if (waiters_.load() == 0) return;
  { std::lock_guard lock{wait_mutex_}; }
  wait_.notify_all();
}

void producer_engine::wait_for_change(uint64_t seen, duration limit) {
  std::unique_lock lock{wait_mutex_};
  ++waiters_;
  current_runtime().wait(
      lock, wait_, [&] { return changes_.load() != seen; }, limit);
  --waiters_;
}

producer::statistics producer_engine::stats() const {
  producer::statistics s;
  s.records_sent = records_sent_;
  s.records_stored = records_stored_;
  s.records_failed = records_failed_;
  s.batches_sent = batches_sent_;
  s.batches_repeated = batches_repeated_;
  s.bytes_sent = bytes_sent_;
  s.buffered_bytes = buffered_;
  return s;
}

std::vector<producer_engine::sink_ptr> producer_engine::all_sinks() {
  std::vector<sink_ptr> all;
  std::shared_lock lock{topics_mutex_};
  for (auto& entry : topics_) {
    std::lock_guard topic_lock{entry.second->mutex};
    all.insert(all.end(), entry.second->partitions.begin(), entry.second->partitions.end());
  }
  return all;
}

std::optional<std::string> producer_engine::check_invariants() {
  for (auto& sink : all_sinks()) {
    std::lock_guard lock{sink->mutex};
    if (auto broken = sink->queue.check_invariants()) return broken;
    auto waiting = sink->accepted - sink->told.load();
    if (sink->queue.record_count() != waiting)
      return sink->queue.name() + ": " + std::to_string(waiting) + " records wait for an answer, and "
             + std::to_string(sink->queue.record_count()) + " are there";
  }
  return std::nullopt;
}

// -- the loop ---

void producer_engine::start(std::function<void(result<void>)> done) {
  if (!config_.idempotent || !config_.transactional_id.empty()) {
    done({});
    return;
  }
  ask_identity([self = shared_from_this(), done = std::move(done)](result<int64_t> id) {
    if (!id.ok()) {
      done(id.error());
      return;
    }
    self->id_ = *id;
    done({});
  });
}

void producer_engine::drain_dirty() {
  std::vector<sink_ptr> now;
  {
    std::lock_guard lock{dirty_mutex_};
    now.swap(dirty_);
    drain_posted_ = false;
  }
  together([&] {
    for (auto& sink : now) {
      sink->dirty = false; // before looking, so that what comes later wakes again
      pump(sink);
    }
  });
}

void producer_engine::pump(const sink_ptr& sink) {
  const auto held_before = std::exchange(sink->held_until, std::nullopt);
  auto topic = sink->topic.lock();
  if (!topic || closed_) return;
  {
    std::lock_guard lock{sink->mutex};
    sink->way = partition_queue::way::free;
    if (sink->queue.empty()) return;
  }
  std::optional<error> hindrance;
  auto got = cluster_->leader(link_role::produce, topic->known, sink->index);
  if (!got.ok()) {
    hindrance = got.error();
    if (auto& trouble = cluster_->metadata_trouble(); trouble && hindrance->code == ec::leader_not_available)
      hindrance = *trouble; // the reason behind the reason
  } else if (sink->wants_id) {
    hindrance =
        cluster_->metadata_trouble().value_or(error{ec::overloaded, "a new producer id is being requested"});
  }
  auto* gate = [&]() -> send_gate<sink_ptr>* {
    auto found = got.ok() ? gates_.find(*got) : gates_.end();
    return found == gates_.end() ? nullptr : &found->second;
  }();
  const auto now = cluster_->now();
  // A batch that has waited its time does not wait again for a request that has left meanwhile.
  const bool may_hold = gate != nullptr && now < held_before.value_or(instant::max());
  const auto held_until = may_hold ? gate->held_until(now) : std::nullopt;
  auto way = held_until || (gate && gate->busy()) ? partition_queue::way::busy : partition_queue::way::free;
  if (gate != nullptr && gate->is_full()) way = partition_queue::way::full;
  partition_queue::actions actions;
  {
    std::lock_guard lock{sink->mutex};
    actions = sink->queue.advance(now, hindrance, way);
  }
  if (actions.held_back) {
    gate->enqueue(sink);
    sink->held_until = held_until;
  }
  carry_out(sink, std::move(actions), got.ok() ? *got : nullptr);
}

// For a sink that has just sent: its next record would only wake the loop to be put into the gate's queue.
void producer_engine::wait_at_gate(const sink_ptr& sink, send_gate<sink_ptr>& gate, instant until) {
  if (sink->held_until) return;
  {
    const std::lock_guard lock{sink->mutex};
    sink->way = partition_queue::way::busy;
  }
  gate.enqueue(sink);
  sink->held_until = until;
  schedule(sink);
}

// One batch of `sink` less is in flight, so waiting ones may be sent, and then its own. It gets one look only: a second would
// make a batch of the one record that has come since the first.
void producer_engine::answered(const std::shared_ptr<link>& at, uint64_t number, const sink_ptr& sink) {
  gates_.at(at).answered(number);
  bool has_had_turn = false;
  for (auto found = gates_.find(at); found != gates_.end(); found = gates_.find(at)) {
    const auto next = found->second.next(cluster_->now());
    if (!next) {
      if (found->second.unused()) gates_.erase(found);
      break;
    }
    has_had_turn = has_had_turn || *next == sink;
    pump(*next);
  }
  if (!has_had_turn) pump(sink);
}

void producer_engine::carry_out(const sink_ptr& sink, partition_queue::actions&& actions,
                                const std::shared_ptr<link>& at) {
  if (!actions.sends.empty())
    together([&] {
      for (auto& s : actions.sends)
        send(sink, s, at);
    });
  if (actions.released > 0) {
    buffered_.fetch_sub(actions.released);
    changed();
  }
  for (auto& e : actions.ends)
    call_back(sink, e);
  if (actions.want_metadata) cluster_->leader_refused();
  if (actions.want_identity && !sink->wants_id) give_identity(sink);
  schedule(sink);
}

void producer_engine::call_back(const sink_ptr& sink, partition_queue::finished& end) {
  auto count = end.records.size();
  if (end.outcome.ok()) {
    auto at = *end.outcome;
    int64_t index = 0;
    for (auto& r : end.records) {
      if (r.done) {
        int64_t offset = at.base_offset < 0 ? -1 : at.base_offset + index;
        r.done(delivery{sink->index, offset, at.append_time_ms >= 0 ? at.append_time_ms : r.timestamp_ms});
      }
      ++index;
    }
    records_stored_ += count;
  } else {
    result<delivery> failed{end.outcome.error()};
    if (transaction_) {
      std::lock_guard lock{error_mutex_};
      if (!transaction_failure_) transaction_failure_ = failed.error();
      accepting_ = false;
    }
    for (auto& r : end.records) {
      if (r.done) {
        r.done(failed);
        continue;
      }
      std::lock_guard lock{error_mutex_};
      if (!first_error_) first_error_ = end.outcome.error();
    }
    records_failed_ += count;
  }
  sink->told += count;
  check_flushed();
  changed();
}

int32_t producer_engine::epoch_of(const topic_sink& topic, const partition_sink& sink) {
  auto index = static_cast<size_t>(sink.index);
  auto& partitions = topic.known.info.partitions;
  return index < partitions.size() ? partitions[index].epoch : -1;
}

void producer_engine::give_identity(const sink_ptr& sink) {
  if (!config_.transactional_id.empty()) return join_transaction(sink);
  sink->wants_id = true;
  auto give = [this](const sink_ptr& to) {
    to->wants_id = false;
    to->ids.insert(*id_);
    {
      std::lock_guard lock{to->mutex};
      to->queue.set_identity(producer_id{*id_}, producer_epoch{0});
    }
    wake(to);
  };
  if (id_ && sink->ids.count(*id_) == 0) {
    give(sink);
    return;
  }
  ask_identity([self = shared_from_this(), sink, give](result<int64_t> id) {
    if (self->closed_) return;
    if (id.ok()) {
      self->id_ = *id;
      give(sink);
      return;
    }
    sink->wants_id = false;
    if (judge(id.error()) != next_step::give_up) {
      self->pump(sink); // asks again, if something still waits
      return;
    }
    partition_queue::actions actions;
    {
      std::lock_guard lock{sink->mutex};
      actions = sink->queue.abort(id.error());
    }
    self->carry_out(sink, std::move(actions), nullptr);
  });
}

void producer_engine::ask_identity(std::function<void(result<int64_t>)> done) {
  auto asking = cluster_->ask<int64_t>(
      "getting a producer id", engine::repeat::always, [cluster = cluster_.get()](link& at) {
        auto call = at.session().producerRequest();
        call.setIdempotent(true);
        return call.send().then(
            [cluster](capnp::Response<wire::Session::ProducerResults>&& answer) -> result<int64_t> {
              if (answer.hasError()) {
                auto why = error_of(answer.getError());
                cluster->leave_if_isolated(why);
                return why;
              }
              if (answer.getProducerId() < 0) return {ec::malformed_message, "the node gave no producer id"};
              return answer.getProducerId();
            });
      });
  cluster_->run(asking.then([done = std::move(done)](result<int64_t> id) { done(std::move(id)); }));
}

void producer_engine::schedule(const sink_ptr& sink) {
  std::optional<instant> at;
  {
    std::lock_guard lock{sink->mutex};
    at = sink->queue.next_wakeup();
    if (!at) sink->way = partition_queue::way::free; // no time is set, so the next record must wake the loop
  }
  if (at && sink->held_until) at = std::min(*at, *sink->held_until);
  if (at == sink->wakeup) return;
  if (sink->wakeup) wakeups_.erase({*sink->wakeup, sink->number});
  sink->wakeup = at;
  if (!at) return;
  wakeups_.emplace(std::pair{*at, sink->number}, sink);
  alarm_.set(wakeups_.begin()->first.first);
}

void producer_engine::ring() {
  auto now = cluster_->now();
  together([&] {
    while (!wakeups_.empty() && wakeups_.begin()->first.first <= now) {
      auto sink = wakeups_.begin()->second;
      wakeups_.erase(wakeups_.begin());
      sink->wakeup.reset();
      pump(sink);
    }
  });
  if (!wakeups_.empty()) alarm_.set(wakeups_.begin()->first.first);
}

// -- metadata ---

void producer_engine::look_again() {
  if (closed_) return;
  take_metadata();
  together([this] {
    for (auto& sink : all_sinks())
      pump(sink);
  });
}

void producer_engine::take_metadata() {
  auto& cache = cluster_->metadata();
  std::vector<std::pair<std::shared_ptr<topic_sink>, error>> ended;
  bool news = false;
  {
    std::unique_lock lock{topics_mutex_};
    for (auto at = topics_.begin(); at != topics_.end();) {
      auto* known = cache.topic(at->first);
      auto* missing = cache.missing(at->first);
      if (known && known->id == at->second->known.id) {
        update_topic(*at->second, *known);
        ++at;
      } else if (known) {
        ended.emplace_back(at->second,
                           error{ec::unknown_topic_id, "topic " + at->first + " was deleted and recreated"});
        at->second = make_topic(*known);
        ++at;
      } else if (missing) {
        ended.emplace_back(at->second, *missing);
        at = topics_.erase(at);
      } else {
        ++at;
      }
    }
    for (auto at = requested_.begin(); at != requested_.end();) {
      if (auto* known = cache.topic(at->first))
        topics_.emplace(at->first, make_topic(*known)); // never in place of one that has records
      else if (auto* missing = cache.missing(at->first); missing && at->second)
        refused_.insert_or_assign(at->first, *missing);
      else {
        ++at;
        continue;
      }
      news = true;
      at = requested_.erase(at);
    }
  }
  for (auto& e : ended)
    end_topic(e.first, e.second);
  if (news) changed();
}

std::shared_ptr<producer_engine::topic_sink> producer_engine::make_topic(const known_topic& known) {
  auto made = std::make_shared<topic_sink>(config_.batch_bytes);
  made->name = known.info.name;
  update_topic(*made, known);
  for (auto& p : made->partitions)
    p->topic = made;
  return made;
}

void producer_engine::update_topic(topic_sink& topic, const known_topic& known) {
  topic.known = known;
  topic.message_bytes_max = known.message_bytes_max;
  topic.due_horizon_ms = due_horizon_of(known.info);
  auto settings = queue_settings_;
  settings.quota = cluster_->metadata().produce_quota();
  if (known.message_bytes_max != 0)
    settings.request_bytes_max = std::min(settings.request_bytes_max, known.message_bytes_max);
  std::lock_guard lock{topic.mutex};
  auto before = std::exchange(topic.infos, known.info.partitions);
  update_placement(topic);
  for (auto& p : topic.partitions) {
    std::lock_guard sink_lock{p->mutex};
    p->queue.set_request_bytes_max(settings.request_bytes_max);
    p->queue.set_quota(settings.quota);
    auto i = static_cast<size_t>(p->index);
    if (i < std::min(before.size(), topic.infos.size()) && before[i].epoch != topic.infos[i].epoch)
      p->queue.leader_changed();
  }
  while (topic.partitions.size() < topic.infos.size()) {
    auto index = static_cast<int32_t>(topic.partitions.size());
    auto sink = std::make_shared<partition_sink>(to_string(topic_partition{topic.name, index}), settings,
                                                 index, sinks_++);
    if (!topic.partitions.empty()) sink->topic = topic.partitions.front()->topic;
    topic.partitions.push_back(std::move(sink));
  }
}

void producer_engine::end_topic(const std::shared_ptr<topic_sink>& topic, const error& why) {
  std::vector<sink_ptr> sinks;
  {
    std::lock_guard lock{topic->mutex};
    sinks = topic->partitions;
  }
  for (auto& sink : sinks) {
    partition_queue::actions actions;
    {
      std::lock_guard lock{sink->mutex};
      sink->gone = true;
      actions = sink->queue.abort(why);
    }
    carry_out(sink, std::move(actions), nullptr);
  }
}

void producer_engine::end(const error& why) {
  if (closed_.exchange(true)) return;
  std::vector<std::shared_ptr<topic_sink>> topics;
  {
    std::unique_lock lock{topics_mutex_};
    for (auto& entry : topics_)
      topics.push_back(entry.second);
  }
  for (auto& topic : topics)
    end_topic(topic, why);
  alarm_.stop();
  wakeups_.clear();
  check_flushed();
  changed();
}

} // namespace pessoa::client
