#include "actors/events.hpp"

#include "actors/environment.hpp"
#include "actors/routing.hpp"
#include "protocol/metadata/metadata_image.hpp"
#include "protocol/metadata/partition_deltas.hpp"
#include "schema/base/joined.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::actors {

std::string_view to_string(event_kind kind) {
  constexpr std::string_view names[] = {"link_up",   "link_down",     "controller_elected", "elected",
                                        "first_ack", "truncated",     "replica_failed",     "registered",
                                        "fenced",    "unfenced",      "leaderless",         "out_of_sync",
                                        "in_sync",   "moved_for_load"};
  static_assert(std::size(names) == static_cast<size_t>(event_kind::moved_for_load) + 1);
  return names[static_cast<size_t>(kind)];
}

std::string partition_name(const node_event& event) { return joined(event.topic, "/", event.partition); }

std::string describe(const node_event& event, node_id recorded_by) {
  auto node = joined("node ", event.node);
  auto detail = event.detail.empty() ? "" : ": " + event.detail;
  switch (event.kind) {
  case event_kind::link_up:
    return joined("node ", recorded_by, " has a link to ", node);
  case event_kind::link_down:
    return joined("node ", recorded_by, " loses its link to ", node, detail);
  case event_kind::controller_elected:
    return joined(node, " is the controller, term ", event.epoch);
  case event_kind::elected:
    return joined(node, " leads ", partition_name(event), ", epoch ", event.epoch);
  case event_kind::first_ack:
    return joined(node, " acknowledges the first write to ", partition_name(event), " in epoch ",
                  event.epoch);
  case event_kind::truncated:
    return joined(node, " drops ", event.records, event.detail.empty() ? " uncommitted" : "",
                  event.records == 1 ? " record of " : " records of ", partition_name(event), detail);
  case event_kind::replica_failed:
    return joined(node, " takes its replica of ", partition_name(event), " offline", detail);
  case event_kind::registered:
    return node + " has registered with the controller";
  case event_kind::fenced:
    return node + " is fenced" + detail;
  case event_kind::unfenced:
    return node + " is no longer fenced";
  case event_kind::leaderless:
    return partition_name(event) + " has no leader";
  case event_kind::out_of_sync:
    return node + " is out of sync for " + partition_name(event);
  case event_kind::moved_for_load:
    return joined(partition_name(event), " moves to ", node, " for load", detail);
  case event_kind::in_sync:
    break;
  }
  return node + " is in sync for " + partition_name(event);
}

// -- the log ---

void event_log::append(node_event event, timestamp now) {
  std::unique_lock lock{mutex_};
  const auto sequence = event.sequence = ++last_;
  event.time = now;
  event.index = index_.load(std::memory_order_relaxed);
  events_.push_back(std::move(event));
  if (events_.size() > capacity) events_.pop_front();
  auto waiting = std::exchange(waiting_, {});
  lock.unlock();
  for (auto& weak : waiting)
    if (auto reply = weak.lock()) reply->answer(sequence);
}

std::vector<node_event> event_log::read(uint64_t after, size_t count_max) const {
  std::lock_guard lock{mutex_};
  auto newer = std::min<uint64_t>(last() - std::min(after, last()), events_.size());
  auto first = events_.end() - static_cast<ptrdiff_t>(newer);
  return {first, first + static_cast<ptrdiff_t>(std::min<uint64_t>(newer, count_max))};
}

void event_log::notify(uint64_t after, const responder_ptr<uint64_t>& reply) {
  {
    std::lock_guard lock{mutex_};
    if (last() <= after) {
      std::erase_if(waiting_, [](auto& weak) { return weak.expired(); });
      waiting_.push_back(reply);
      return;
    }
  }
  reply->answer(last());
}

// -- recording ---

namespace {

void record_for_replica(const environment& env, const partition_key& key, node_event event) {
  if (!env.events) return;
  auto routes = env.routes->load();
  auto* topic = routes->find(key.topic);
  event.node = env.self;
  event.topic = topic != nullptr ? topic->name : to_string(key.topic);
  event.partition = key.index;
  record_event(env, std::move(event));
}

// Only the leader records changes of the in-sync set: otherwise one lost node would fill every node's log.
void record_partition_change(const environment& env, const protocol::metadata_image& image,
                             const partition_key& key, const protocol::partition_state& now) {
  auto* before = image.find(key);
  if (before == nullptr) return;
  auto record = [&](event_kind kind, node_id node) {
    record_event(env, {kind, node, image.find(key.topic)->name, key.index, now.epoch});
  };
  if (now.leader == node_id{-1} && before->leader != now.leader)
    record(event_kind::leaderless, before->leader);
  if (now.leader != env.self) return;
  for (auto node : before->isr)
    if (!protocol::contains(now.isr, node)) record(event_kind::out_of_sync, node);
  for (auto node : now.isr)
    if (!protocol::contains(before->isr, node)) record(event_kind::in_sync, node);
}

void record_partition_changes(const environment& env, const protocol::metadata_image& image,
                              const partitions_changed& changes) {
  protocol::partition_state now;
  for (const auto& [key, delta] : changes.entries) {
    const auto* before = image.find(key);
    if (before == nullptr || protocol::find_contradiction(*before, delta) != nullptr) return;
    now = *before;
    protocol::apply_delta(now, delta);
    record_partition_change(env, image, key, now);
  }
}

void record_load_move(const environment& env, const protocol::metadata_image& image,
                      const moved_for_load& move) {
  if (const auto* topic = image.find(move.key.topic))
    record_event(env, {.kind = event_kind::moved_for_load,
                       .node = move.to,
                       .topic = topic->name,
                       .partition = move.key.index,
                       .detail = joined(move.copies ? "the replica" : "the leadership", " of node ",
                                        move.from, "; ", move.why)});
}

} // namespace

void record_event(const environment& env, node_event event) {
  constexpr size_t detail_bytes_max = 300; // bounds the log's memory
  if (!env.events) return;
  if (event.detail.size() > detail_bytes_max) event.detail = event.detail.substr(0, detail_bytes_max) + "...";
  env.events->append(std::move(event), env.time->wall());
}

void record_link(const environment& env, node_id peer, bool up, const std::string& reason) {
  record_event(env,
               {.kind = up ? event_kind::link_up : event_kind::link_down, .node = peer, .detail = reason});
}

void record_leadership(const environment& env, event_kind kind, const partition_key& key,
                       leader_epoch epoch) {
  if (epoch > leader_epoch{0}) record_for_replica(env, key, {.kind = kind, .epoch = epoch});
}

void record_truncation(const environment& env, const partition_key& key, offset to, offset log_end,
                       offset committed_end) {
  if (to >= log_end) return;
  auto committed = std::min(committed_end, log_end).value() - to.value();
  record_for_replica(env, key,
                     {.kind = event_kind::truncated,
                      .records = log_end.value() - to.value(),
                      .detail = committed > 0 ? joined(committed, " had been committed") : ""});
}

void record_replica_failure(const environment& env, const partition_key& key, const error& why) {
  record_for_replica(env, key, {.kind = event_kind::replica_failed, .detail = to_string(why)});
}

void record_metadata(const environment& env, const protocol::metadata_image& image,
                     const metadata_record& record, metadata_index index) {
  if (!env.events) return;
  env.events->set_index(index);
  auto* registration = std::get_if<node_registered>(&record);
  auto* own = image.find_node(env.self);
  const bool current = (own != nullptr && own->registration.process == env.process)
                       || (registration != nullptr && registration->process == env.process);
  if (!current) return;
  if (registration != nullptr)
    record_event(env, {event_kind::registered, registration->node});
  else if (auto* fenced = std::get_if<node_fenced>(&record))
    record_event(
        env, {.kind = event_kind::fenced, .node = fenced->node, .detail = fenced->left ? "it stops" : ""});
  else if (auto* unfenced = std::get_if<node_unfenced>(&record))
    record_event(env, {event_kind::unfenced, unfenced->node});
  else if (auto* changed = std::get_if<partition_changed>(&record))
    record_partition_change(env, image, {changed->topic, changed->partition}, protocol::state_of(*changed));
  else if (const auto* many = std::get_if<partitions_changed>(&record))
    record_partition_changes(env, image, *many);
  else if (const auto* moved = std::get_if<moved_for_load>(&record))
    record_load_move(env, image, *moved);
}

} // namespace pessoa::actors
