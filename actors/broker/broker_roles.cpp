// The broker tells its replicas their roles, and the state of the node's links.
//
// All actors share one queue of the scheduler. So many roles go out in portions, one after the other: neither a busy partition
// nor the controller ever waits behind more than one of them.
#include "actors/broker/broker_state.hpp"
#include "actors/type_ids.hpp"
#include "schema/internal_topics.hpp"

#include <caf/send.hpp>

#include <algorithm>

namespace pessoa::actors {

void broker_state::send_roles(const std::vector<protocol::hosting_effects::role>& roles,
                              const std::shared_ptr<void>& taken) {
  struct counted_role {
    role_command role;
    std::shared_ptr<void> taken;
  };
  for (const auto& role : roles) {
    auto& local = local_.at(role.key);
    if (local.coordinates != no_epoch && local.coordinates != role.state.epoch) end_coordinator(role.key);
    const auto* topic = image_.find(role.key.topic);
    const bool has_table = topic != nullptr && is_internal_topic(topic->name);
    const auto message = std::make_shared<counted_role>(
        counted_role{{role.state, role.lives, has_table, role.full, role.follower_delay}, taken});
    self->send(local.replica, ptr<role_command>{message, &message->role});
    if (std::exchange(local.has_old_links, false)) announce_links(role.key, local);
  }
}

void broker_state::send_next_roles() {
  if (portion_sent_ || roles_pause_ || stopping_ || hosting_->waiting_roles().empty()) return;
  portion_sent_ = env_->time->now();
  const std::shared_ptr<void> taken{
      nullptr, [me = broker_actor{self}](void* /*none*/) { caf::anon_send(me, roles_atom::value); }};
  send_roles(hosting_->next_roles(image_).tell, taken);
}

// The roles cause as much work again on the links, so idle replicas get half of the time.
void broker_state::roles_taken() {
  constexpr duration pause_max = std::chrono::milliseconds{100};
  const auto sent = std::exchange(portion_sent_, std::nullopt);
  const auto& waiting = hosting_->waiting_roles();
  roles_pause_ = sent && !waiting.empty() && !waiting.has_urgent();
  if (roles_pause_)
    return self->delayed_send(self, std::min(env_->time->now() - *sent, pause_max), roles_atom::value);
  send_next_roles();
  check_ready();
}

duration broker_state::since_last_write(const partition_key& key) const {
  if (is_internal_topic(image_.find(key.topic)->name))
    return duration{0}; // groups and transactions wait for it
  const auto now = env_->time->now();
  return now - std::max(local_.at(key).meter->last_write.load(), now - protocol::role_queue::idle_after);
}

// A leader that heard of a dead node before its new role would itself ask the controller to remove that node.
void broker_state::announce_links() {
  const bool is_paced = local_.size() > env_->roles_in_parallel;
  for (auto& [key, local] : local_) {
    if (is_paced)
      local.has_old_links = true;
    else
      announce_links(key, local);
  }
  if (is_paced) carry_out(hosting_->repeat_roles(image_));
}

void broker_state::announce_links(const partition_key& key, const local_replica& local) {
  const auto* hosted = hosting_->find(key);
  if (local.leader != nullptr && hosted->leads != no_epoch && hosted->leads == hosted->to_lead)
    send_links(key);
  else if (local.replica != nullptr)
    caf::anon_send(local.replica, routes_atom::value);
}

// Through the replica, so that they cannot overtake its role.
void broker_state::send_links(const partition_key& key) {
  self->send(local_.at(key).replica,
             std::make_shared<links_changed>(links_changed{links_.current(), links_.note_leadership(key)}));
}

} // namespace pessoa::actors
