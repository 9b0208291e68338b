// Invariants between two messages, beside those of the rules.
#include "actors/leader/leader_state.hpp"

#include "actors/type_ids.hpp"

namespace pessoa::actors {

std::optional<std::string> leader_state::check_invariants() const {
  if (auto broken = leader_->check_invariants()) return broken;
  // The rules will answer every open request, and know no others.
  auto waiting = leader_->waiting_produces() + leader_->parked_fetches();
  if (open_.size() != waiting)
    return std::to_string(open_.size()) + " requests are open, and " + std::to_string(waiting)
           + " wait for an answer";
  if (waiting_queries_.size() != leader_->waiting_offsets())
    return std::to_string(waiting_queries_.size()) + " questions for offsets are open, and "
           + std::to_string(leader_->waiting_offsets()) + " wait for an answer";
  // Waiting requests were admitted in this epoch.
  for (auto& [id, request] : open_) {
    auto known = std::visit([](auto& command) { return command->known_epoch; }, request.command);
    if (known && *known != leader_->epoch())
      return "request " + std::to_string(id) + " is of epoch " + std::to_string(known->value())
             + ", and is served in epoch " + std::to_string(leader_->epoch().value());
  }
  // The leader's log start is the log's own.
  if (!upkeep_running_ && leader_->log_start() != log_->log_start())
    return "the log begins at " + std::to_string(log_->log_start().value()) + ", and its leader tells "
           + std::to_string(leader_->log_start().value());
  // Fetches take the published offsets for the leader's answer.
  const auto published = env_->offsets_of_leaders.find(leader_->key());
  if (published && published->epoch == leader_->epoch()
      && (!leader_->serves() || published->high_watermark != leader_->high_watermark()
          || published->last_stable != leader_->last_stable()
          || published->log_start != leader_->log_start()))
    return "the published offsets are not those of the leader";
  return std::nullopt;
}

} // namespace pessoa::actors
