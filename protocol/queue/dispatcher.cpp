#include "protocol/queue/dispatcher.hpp"

#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::protocol {

dispatcher::dispatcher(std::string group, node_id self, const queue_cluster& cluster,
                       const queue_memory& memory, instant now)
    : self_(self), context_{std::move(group), cluster, memory.for_one_queue()}, store_at_(now),
      report_at_(now), active_at_(now) {}

// -- inputs ---

void dispatcher::set_time(instant now, timestamp wall) {
  context_.now = now;
  context_.wall = wall;
}

void dispatcher::on_outcome(uint64_t task, const std::optional<partition_key>& partition,
                            const task_outcome& outcome) {
  if (task == store_task_) return finish_store(outcome);
  if (task == report_task_) return finish_report(outcome);
  const auto found = partition ? partitions_.find(*partition) : partitions_.end();
  if (found == partitions_.end()) return;
  if (const auto* claimed = answer_in<peer::partition_claimed>(outcome))
    apply(claimed->settings, claimed->chooser);
  found->second.on_outcome(task, outcome);
  if (found->second.claim() == 0 && !is_wanted(*partition)) return drop(*partition);
  changed(*partition);
}

void dispatcher::lose_leader(const partition_key& partition) {
  drop(partition);
  for (const auto id : std::set{waiting_}) {
    auto& request = requests_.at(id);
    if (!sessions_.at(request.worker).partitions.contains(partition)) continue;
    request.answer.partitions[partition].fetch_error = queue_error::not_leader;
    stop_waiting(id);
  }
}

queue_effects dispatcher::take_effects() {
  if (partitions_due_ <= context_.now) tick_partitions();
  serve();
  while (!deadlines_.empty() && deadlines_.begin()->first <= context_.now) {
    const auto id = deadlines_.begin()->second;
    waiting_.contains(id) ? stop_waiting(id) : give_up(id);
  }
  store();
  report();
  return std::exchange(context_.effects, {});
}

instant dispatcher::next_deadline() const {
  auto out = partitions_due_;
  if (!deadlines_.empty()) out = std::min(out, deadlines_.begin()->first);
  if (store_task_ == 0 && !unsent_.empty()) out = std::min(out, store_at_);
  return report_task_ == 0 ? std::min(out, report_at_) : out;
}

std::string dispatcher::trouble() const {
  for (const auto& [key, partition] : partitions_)
    if (!partition.trouble().empty()) return partition.trouble();
  return {};
}

// -- partitions ---

queue_partition* dispatcher::serving(const partition_key& key) {
  const auto found = partitions_.find(key);
  return found != partitions_.end() && found->second.serves() ? &found->second : nullptr;
}

void dispatcher::add_partition(const partition_key& key, const queue_cluster::leadership& led) {
  partitions_.try_emplace(key, key, led, context_);
  context_.partitions = partitions_.size();
  changed(key);
}

void dispatcher::changed(const partition_key& key, bool has_news) {
  auto& partition = partitions_.at(key);
  has_news = has_news || partition.next_deadline() <= context_.now;
  partition.advance();
  partitions_due_ = std::min(partitions_due_, partition.next_deadline());
  if (!partition.serves()) return;
  if (has_news) available_.insert(key);
  if (partition.version() > sent_versions_[key] && is_unsent_.insert(key).second) unsent_.push_back(key);
}

void dispatcher::tick_partitions() {
  partitions_due_ = instant::max();
  for (const auto& [key, partition] : partitions_) {
    if (partition.next_deadline() <= context_.now) changed(key);
    partitions_due_ = std::min(partitions_due_, partition.next_deadline());
  }
}

void dispatcher::drop(const partition_key& key) {
  if (partitions_.erase(key) == 0) return;
  context_.partitions = partitions_.size();
  available_.erase(key);
  sent_versions_.erase(key);
  for (auto& [id, request] : requests_) {
    withdraw(request, key);
    request.awaited.erase(key);
    if (request.acknowledged.erase(key) == 0) continue;
    PESSOA_PROBE("queue_acknowledgement_unknown");
    request.answer.partitions[key].acknowledge_error = queue_error::not_leader;
  }
  answer_confirmed();
}

// -- requests ---

duration dispatcher::lock_of(const open_request& request) const {
  return request.own_lock > duration{0} ? request.own_lock : context_.config.lock;
}

void dispatcher::serve() {
  for (auto next = waiting_.begin(); reports_from_ == 0 && next != waiting_.end() && !available_.empty();) {
    const auto id = *next++;
    auto& request = requests_.at(id);
    if (deliver(request, sessions_.at(request.worker))) stop_waiting(id);
  }
}

bool dispatcher::holds_last_chance(session& worker) {
  if (!worker.last_chance) return false;
  const auto [key, at] = *worker.last_chance;
  auto* partition = serving(key);
  const auto open = partition != nullptr ? partition->records().between(at, at) : std::span<open_record>{};
  if (open.empty() || !open.front().is_held_by(worker.holder)) worker.last_chance.reset();
  return worker.last_chance.has_value();
}

bool dispatcher::deliver(open_request& request, session& worker) {
  constexpr duration reply_memory_pause = std::chrono::milliseconds{100};
  // Another record could crash the worker, and the suspect would die for it.
  if (holds_last_chance(worker)) return false;
  selection_request asked{request.limits, true, [&] {
                            return std::ranges::none_of(partitions_, [&](auto& entry) {
                              return entry.second.serves()
                                     && entry.second.records().holds_suspect(worker.holder);
                            });
                          }};
  auto key = last_served_;
  for (auto turns = available_.size(); turns > 0 && !available_.empty() && asked.limits.records > 0;
       --turns) {
    const auto next = available_.upper_bound(key);
    key = next != available_.end() ? *next : *available_.begin();
    if (!worker.partitions.contains(key) || worker.refused.contains(key)) continue;
    auto& partition = partitions_.at(key);
    auto chosen = partition.select(asked);
    if (const auto expired = request.own_lock > duration{0} ? partition.records().take_expired() : 0;
        expired > 0)
      request.answer.partitions[key].expired += expired;
    auto charge =
        !chosen.offsets.empty() && request.reserve ? request.reserve(chosen.batches.size()) : nullptr;
    if (!chosen.offsets.empty() && request.reserve && charge == nullptr) {
      partitions_due_ = std::min(partitions_due_, context_.now + reply_memory_pause);
      changed(key);
      break;
    }
    if (!chosen.has_more) available_.erase(key);
    if (!chosen.offsets.empty()) {
      asked.limits.records = chosen.is_suspect ? 0 : asked.limits.records - chosen.offsets.size();
      asked.limits.bytes -= std::min(asked.limits.bytes, chosen.batches.size());
      // The next request begins behind the first partition of this one, so that each has its turn at the front.
      if (std::exchange(asked.is_first, false)) last_served_ = key;
      auto& part = request.answer.partitions[key];
      part.acquired = partition.hold(chosen.offsets, worker.holder);
      part.batches = bytes::take(std::move(chosen.batches));
      part.charge = std::move(charge);
      request.awaited[key] = partition.version();
      if (chosen.is_suspect && part.acquired.front().deliveries >= context_.config.delivery_limit)
        worker.last_chance = {key, chosen.offsets.front()};
    }
    changed(key, false);
    if (!asked.is_first && asked.limits.bytes == 0) break;
  }
  return !asked.is_first;
}

void dispatcher::stop_waiting(request_id id) {
  waiting_.erase(id);
  if (requests_.at(id).awaited.empty()) return answer(id);
  unconfirmed_.insert(id);
  set_deadline(id, context_.now + confirmation_wait_max);
}

void dispatcher::withdraw(open_request& request, const partition_key& key) {
  const auto found = request.answer.partitions.find(key);
  if (found == request.answer.partitions.end() || found->second.acquired.empty()) return;
  auto& part = found->second;
  if (auto* partition = serving(key)) {
    partition->records().withdraw(part.acquired);
    changed(key);
  }
  part.drop_records();
}

void dispatcher::cancel_fetch(request_id id) {
  auto& request = requests_.at(id);
  for (const auto& [key, part] : request.answer.partitions)
    withdraw(request, key);
  if (waiting_.contains(id)) stop_waiting(id);
}

void dispatcher::give_up(request_id id) {
  PESSOA_PROBE("queue_store_timed_out");
  auto& request = requests_.at(id);
  for (const auto& [key, version] : request.awaited)
    withdraw(request, key);
  for (const auto& key : request.acknowledged)
    request.answer.partitions[key].acknowledge_error = queue_error::timed_out;
  answer(id);
}

void dispatcher::answer_confirmed() {
  for (auto next = unconfirmed_.begin(); next != unconfirmed_.end();) {
    const auto id = *next++;
    auto& request = requests_.at(id);
    std::erase_if(request.awaited, [this](const auto& entry) {
      return entry.second <= partitions_.at(entry.first).stored_version();
    });
    std::erase_if(request.acknowledged,
                  [&](const partition_key& key) { return !request.awaited.contains(key); });
    if (!request.awaited.empty()) continue;
    unconfirmed_.erase(id);
    if (!waiting_.contains(id)) answer(id);
  }
}

void dispatcher::answer(request_id id) {
  auto request = std::move(requests_.extract(id).mapped());
  deadlines_.erase({request.deadline, id});
  unconfirmed_.erase(id);
  if (const auto worker = sessions_.find(request.worker); worker != sessions_.end())
    worker->second.requests.erase(id);
  for (const auto& [key, part] : request.answer.partitions) {
    if (part.acquired.empty()) continue;
    partitions_.at(key).records().announce(part.acquired, context_.now + lock_of(request));
    changed(key, false);
  }
  request.answer.lock = lock_of(request);
  context_.effects.answers.emplace_back(id, std::move(request.answer));
}

void dispatcher::set_deadline(request_id id, instant at) {
  deadlines_.erase({std::exchange(requests_.at(id).deadline, at), id});
  deadlines_.insert({at, id});
}

} // namespace pessoa::protocol
