// The dispatchers of queues, which the broker starts on request and monitors.
#include "actors/broker/broker_state.hpp"
#include "actors/queue/dispatcher.hpp"
#include "actors/type_ids.hpp"
#include "schema/internal_topics.hpp"

namespace pessoa::actors {

void broker_state::dispatch(const ptr<worker_command>& command) {
  constexpr size_t dispatchers_max = 10'000;
  using protocol::queue_error;
  auto found = dispatchers_.find(command->queue);
  if (found == dispatchers_.end()) {
    if (stopping_ || command->what.epoch != protocol::worker_request::opens)
      return command->reply->answer(protocol::worker_answer{queue_error::session_not_found});
    if (dispatchers_.size() >= dispatchers_max)
      return command->reply->answer(protocol::worker_answer{queue_error::too_many_sessions});
    found =
        dispatchers_.emplace(command->queue, self->spawn<caf::monitored>(dispatcher, env_, command->queue))
            .first;
    book_.set_dispatcher(found->first, found->second);
    changed();
  }
  self->send(found->second, command);
}

void broker_state::forget_dispatcher(const caf::actor_addr& ended) {
  const auto found =
      std::ranges::find_if(dispatchers_, [&](const auto& entry) { return entry.second == ended; });
  if (found == dispatchers_.end()) return;
  book_.set_dispatcher(found->first, {});
  dispatchers_.erase(found);
  changed();
}

void broker_state::announce_coordinators() {
  const auto routes = env_->routes->load();
  const auto* topic = routes->find(offsets_topic);
  if (topic == nullptr) return;
  std::vector<leader_epoch> epochs;
  for (const auto& partition : topic->partitions) {
    const auto leader = routes->nodes.find(partition.leader);
    epochs.push_back(leader != routes->nodes.end() && leader->second.linked ? partition.epoch : no_epoch);
  }
  const auto before = std::exchange(coordinator_epochs_, epochs);
  if (before == epochs || before.size() != epochs.size()) return;
  for (const auto& [queue, actor] : dispatchers_) {
    const auto index = static_cast<size_t>(partition_of_group(queue, epochs.size()).value());
    if (before[index] != epochs[index]) self->send(actor, routes_atom::value);
  }
}

void broker_state::end_dispatchers() {
  for (const auto& [queue, actor] : std::exchange(dispatchers_, {})) {
    self->send(actor, retire_atom::value);
    book_.set_dispatcher(queue, {});
  }
}

} // namespace pessoa::actors
