// Removes the expired records that no lookup has met: at each upkeep, and before a reader or a backup is told the log start.
#include "actors/leader/leader_state.hpp"
#include "actors/routing.hpp"
#include "actors/type_ids.hpp"
#include "persistence/index/expired_part.hpp"

#include <caf/send.hpp>

namespace pessoa::actors {

// The routes may lag behind `config_`, but they have a retention together with the one that it has replaced.
protocol::key_retention leader_state::retention_of_keys() const {
  const auto routes = config_.index_keys && env_->routes != nullptr ? env_->routes->load() : nullptr;
  const auto* topic = routes != nullptr ? routes->find(leader_->key().topic) : nullptr;
  return topic != nullptr ? protocol::key_retention{topic->config, ended_lifetime::in(topic->chosen)}
                          : protocol::key_retention{config_};
}

result<leader_state::expiry_finding> leader_state::find_expiry(const persistence::partition_log& log,
                                                               offset limit, timestamp cutoff,
                                                               timestamp now) {
  PESSOA_TRY(const auto part, persistence::find_expired_part(log, log.log_start(), limit, cutoff, now));
  if (part.first_young == limit) return expiry_finding{part.end, part.end == limit ? cutoff : now};
  PESSOA_TRY(const auto young, log.read(part.first_young, limit, 1));
  return expiry_finding{part.end, std::max(cutoff, young.first_append_time)};
}

bool leader_state::begin_sweep(std::optional<start_query> query) {
  constexpr duration patience = std::chrono::seconds{2}; // a replica with a full disk may never remove them
  constexpr size_t sweeps_max = 1000;
  // Only the index knows the jobs that wait, and it cannot be used with evicted records.
  if (!config_.index_keys || config_.index_due || leader_->local_start() > leader_->log_start()) return false;
  const auto wall = env_->time->wall(), cutoff = retention_of_keys().cutoff(wall);
  if (cutoff <= no_timestamp || leader_->log_start() == leader_->log_end() || sweeps_.size() >= sweeps_max)
    return false;
  const bool is_known = cutoff <= expired_.holds_until && expired_.holds_until <= wall;
  if (is_known && expired_.end <= leader_->log_start()) return false;
  const auto id = next_id_++;
  const auto found = std::make_shared<std::optional<expiry_finding>>();
  sweeps_.emplace(id, sweep{std::move(query), env_->time->now() + patience, found});
  note_log_used();
  env_->reads->post(
      [log = log_, limit = log_->log_end(), cutoff, wall, found, id, me = leader_actor{self}]() mutable {
        // After a failure, the next upkeep tries again.
        if (const auto finding = find_expiry(*log, limit, cutoff, wall)) *found = *finding;
        log = nullptr; // the loan ends before anybody hears of it
        caf::anon_send(me, std::make_shared<index_answered>(index_answered{id, index_answer{limit}, limit}));
      });
  return true;
}

void leader_state::note_finding(sweep& searched) {
  const auto found = *std::exchange(searched.search, nullptr);
  if (!found) return;
  expired_ = *found;
  // A full disk undoes appends, whose offsets are then used again.
  expired_.end = searched.end = std::min(found->end, leader_->high_watermark());
  if (expired_.end < found->end) expired_.holds_until = no_timestamp;
}

void leader_state::follow_sweeps() {
  const auto now = env_->time->now();
  for (auto next = sweeps_.begin(); next != sweeps_.end();) {
    auto& each = next->second;
    const auto start = std::min(each.end, leader_->last_stable());
    if (start > std::max(leader_->log_start(), each.requested)) expire_before(each.requested = start);
    // Readers also work while too few replicas are in sync for a removal.
    const bool is_over =
        (each.search == nullptr && (start <= leader_->log_start() || !leader_->check_in_sync()))
        || each.deadline <= now;
    if (is_over && each.query)
      std::visit([this](const auto& query) { tell_start(query); }, *std::exchange(each.query, std::nullopt));
    next = is_over && each.search == nullptr ? sweeps_.erase(next) : std::next(next);
  }
}

void leader_state::expire_before(offset start) {
  expiry_ = std::max(expiry_.value_or(offset{0}), start);
  perform(leader_->remove_before(start, env_->time->now()));
}

} // namespace pessoa::actors
