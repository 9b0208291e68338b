// Workers: their sessions, connections and acknowledgements.
#include "protocol/queue/dispatcher.hpp"
#include "schema/base/crc32c.hpp"
#include "schema/base/murmur2.hpp"
#include "schema/limits.hpp"
#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

constexpr size_t sessions_per_connection_max = 100; // a client has one

// It is stored, so it must be the same in every release.
int64_t holder_of(const std::string& worker) {
  const uint64_t high = static_cast<uint32_t>(murmur2(as_bytes(worker)));
  return static_cast<int64_t>(high << 32U | crc32c(as_bytes(worker)));
}

// Kafka's clients also close when a record has raised an exception, and do not say which records they have begun: they
// release all unfinished ones in this request, or leave them held. Pessoa's own have released just those that they began.
bool closes_with_loss(const worker_request& asked) {
  return asked.epoch == worker_request::closes && !asked.is_native();
}

} // namespace

void dispatcher::handle(request_id id, const worker_request& asked, uint64_t connection) {
  active_at_ = context_.now;
  if (asked.retry) return retry(id, asked);
  if (const auto refusal = check_session(asked, connection); refusal != queue_error::none) {
    context_.effects.answers.emplace_back(id, worker_answer{refusal});
    return;
  }
  const auto which = sessions_.find(asked.worker);
  auto& worker = which->second;
  worker.connections.insert(connection);
  workers_by_connection_[connection].insert(asked.worker);
  auto& request = requests_.emplace(id, open_request{asked.worker, connection, asked.lock}).first->second;
  acknowledge(request, worker.holder, asked);
  if (asked.epoch == worker_request::closes) {
    close_session(which, request, closes_with_loss(asked));
    return stop_waiting(id);
  }
  change_partitions(worker, asked);
  const bool takes_records = asked.fetch && asked.fetch->records > 0;
  if (asked.is_native() ? takes_records : asked.fetch.has_value())
    for (const auto earlier : std::set{worker.requests})
      if (waiting_.contains(earlier)) stop_waiting(earlier);
  worker.requests.insert(id);
  // A client is told at once that it has to look for another leader. Later it may as well wait for the others. A native one
  // comes to a new leader with its holds, so it claims although it takes nothing.
  const bool has_news = (takes_records || asked.is_native()) && claim_partitions(request, worker, asked);
  if (!takes_records) return stop_waiting(id);
  request.limits = *asked.fetch;
  request.reserve = asked.reserve;
  waiting_.insert(id);
  if (!request.awaited.empty()) unconfirmed_.insert(id);
  set_deadline(id, has_news ? context_.now : asked.wait_until);
}

// Opens the session, or counts the request.
queue_error dispatcher::check_session(const worker_request& asked, uint64_t connection) {
  auto found = sessions_.find(asked.worker);
  const auto& memory = context_.memory;
  if (asked.epoch != worker_request::opens) {
    if (found == sessions_.end()) return queue_error::session_not_found;
    if (asked.epoch == worker_request::closes) return queue_error::none;
    auto& worker = found->second;
    if (asked.epoch != worker.next_epoch) return queue_error::wrong_session_epoch;
    const auto is_new = [&](const partition_key& key) { return !worker.partitions.contains(key); };
    const auto added = static_cast<size_t>(std::ranges::count_if(asked.added, is_new));
    if (added > 0
        && (memory.session_partitions->is_full()
            || worker.partitions.size() + added > partitions_per_request_max))
      return queue_error::too_many_sessions;
    worker.next_epoch = worker.next_epoch == INT32_MAX ? 1 : worker.next_epoch + 1;
    return queue_error::none;
  }
  if (!asked.fetch) return queue_error::wrong_session_epoch;
  if (const auto others = workers_by_connection_.find(connection);
      found == sessions_.end() && others != workers_by_connection_.end()
      && others->second.size() >= sessions_per_connection_max)
    return queue_error::too_many_sessions;
  const bool is_new = found == sessions_.end();
  if ((is_new && memory.sessions->is_full())
      || (memory.session_partitions->is_full()
          && (is_new || asked.added.size() > found->second.partitions.size())))
    return queue_error::too_many_sessions;
  if (is_new) {
    // The settings and the claims may have changed while no worker was here.
    if (sessions_.empty() && !partitions_.empty()) reports_from_ = context_.last_task + 1;
    found = sessions_.try_emplace(asked.worker).first;
    found->second.holder = holder_of(asked.worker);
    found->second.charge = memory.sessions->charge(1);
    report_at_ = context_.now;
  }
  found->second.next_epoch = 1;
  return queue_error::none;
}

void dispatcher::change_partitions(session& worker, const worker_request& asked) const {
  const auto before = worker.partitions.size();
  if (asked.epoch == worker_request::opens) {
    worker.partitions.clear();
    worker.refused.clear();
  }
  worker.partitions.insert(asked.added.begin(), asked.added.end());
  for (const auto& key : asked.forgotten)
    worker.partitions.erase(key);
  if (worker.partitions.size() != before)
    worker.partitions_charge = context_.memory.session_partitions->charge(worker.partitions.size());
}

queue_cluster::leadership dispatcher::look_up(const partition_key& key, const worker_request& asked) const {
  auto out = context_.cluster.find(key);
  if (out.error != queue_error::unknown_topic_id && asked.may_read && !asked.may_read(key.topic))
    out.error = queue_error::topic_denied;
  return out;
}

void dispatcher::acknowledge(open_request& request, int64_t holder, const worker_request& asked) {
  for (const auto& [key, acknowledgements] : asked.acknowledgements) {
    auto& part = request.answer.partitions[key];
    auto& result = part.acknowledge_error;
    auto* partition = serving(key);
    result = look_up(key, asked).error;
    if (result == queue_error::none && partition == nullptr) result = queue_error::not_leader;
    if (result != queue_error::none) continue;
    for (const auto& one : acknowledgements)
      if (!partition->records().acknowledge(holder, one, context_.now, lock_of(request),
                                            closes_with_loss(asked)))
        part.refused.push_back(one.first);
    if (!part.refused.empty()) result = queue_error::not_the_holder;
    partition->records().sweep();
    const bool only_renews = std::ranges::all_of(
        acknowledgements, [](const acknowledgement& one) { return one.says == acknowledge_type::renew; });
    if (!only_renews && partition->version() > partition->stored_version()) {
      request.awaited[key] = partition->version();
      request.acknowledged.insert(key);
    }
    changed(key, !only_renews);
  }
}

bool dispatcher::claim_partitions(open_request& request, session& worker, const worker_request& asked) {
  const auto refused_before = std::exchange(worker.refused, {});
  bool has_news = false;
  for (const auto& key : worker.partitions) {
    auto led = look_up(key, asked);
    const auto known = partitions_.find(key);
    if (asked.is_native() && led.error == queue_error::none && known != partitions_.end()
        && known->second.lacks_queue())
      led.error = queue_error::unknown_queue;
    if (led.error != queue_error::none) {
      request.answer.partitions[key].fetch_error = led.error;
      worker.refused.insert(key);
      has_news = has_news || !refused_before.contains(key);
    } else if (known == partitions_.end()) {
      context_.effects.watch.push_back(key);
      add_partition(key, led);
    }
  }
  return has_news;
}

bool dispatcher::is_wanted(const partition_key& key) const {
  return std::ranges::any_of(sessions_,
                             [&](const auto& entry) { return entry.second.partitions.contains(key); });
}

// -- the end of a session ---

void dispatcher::close_session(session_entry which, open_request& closing, bool is_loss) {
  const auto holder = which->second.holder;
  end_session(which);
  for (auto& [key, partition] : partitions_) {
    if (!partition.serves()) continue;
    const auto before = partition.version();
    is_loss ? partition.records().lose_all(holder, context_.now) : partition.records().return_all(holder);
    if (partition.version() == before) continue;
    closing.awaited[key] = partition.version();
    changed(key);
  }
}

void dispatcher::lose_connection(uint64_t connection) {
  const auto names = workers_by_connection_.extract(connection);
  if (names.empty()) return;
  for (const auto& name : names.mapped()) {
    const auto which = sessions_.find(name);
    auto& worker = which->second;
    for (const auto id : std::set{worker.requests})
      if (requests_.at(id).connection == connection) cancel_fetch(id);
    worker.connections.erase(connection);
    if (!worker.connections.empty()) continue;
    const auto holder = worker.holder;
    end_session(which);
    for (auto& [key, partition] : partitions_) {
      if (!partition.serves()) continue;
      const auto before = partition.version();
      partition.records().lose_all(holder, context_.now);
      if (partition.version() == before) continue;
      PESSOA_PROBE("queue_worker_lost");
      changed(key);
    }
  }
}

// Its requests go on waiting for their acknowledgements.
void dispatcher::end_session(session_entry which) {
  for (const auto id : std::set{which->second.requests})
    cancel_fetch(id);
  for (const auto connection : which->second.connections)
    workers_by_connection_.at(connection).erase(which->first);
  sessions_.erase(which);
  report_at_ = context_.now;
}

} // namespace pessoa::protocol
