#include "node/member_registry.hpp"

#include "actors/member/member.hpp"
#include "actors/spawn_outside.hpp"
#include "actors/type_ids.hpp"

#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>

namespace pessoa::node {

caf::actor_id member_registry::spawn(const std::string& group, std::function<void()> on_rebalance) {
  auto actor = actors::spawn_outside(system_, actors::connected_member,
                                     actors::member_options{env_, std::move(on_rebalance)});
  const std::lock_guard guard{mutex_};
  members_.emplace(actor.id(), entry{actor, group});
  return actor.id();
}

actors::member_actor member_registry::handle(caf::actor_id id) const {
  const std::lock_guard guard{mutex_};
  return members_.at(id).actor;
}

void member_registry::end(caf::actor_id id) {
  caf::anon_send_exit(handle(id), caf::exit_reason::remote_link_unreachable);
  const std::lock_guard guard{mutex_};
  members_.erase(id);
}

std::map<std::string, size_t> member_registry::count_by_group() const {
  std::map<std::string, size_t> out;
  const std::lock_guard guard{mutex_};
  for (const auto& [id, member] : members_)
    ++out[member.group];
  return out;
}

actors::member_actor connection_members::actor_for(const std::string& group) {
  constexpr size_t groups_max = 100;
  auto registry = registry_.lock();
  if (registry == nullptr) return {};
  auto found = by_group_.find(group);
  if (found == by_group_.end()) {
    if (by_group_.size() >= groups_max) return {};
    found = by_group_.emplace(group, registry->spawn(group, on_rebalance_)).first;
  }
  return registry->handle(found->second);
}

void connection_members::end_all() {
  if (auto registry = registry_.lock())
    for (const auto& [group, id] : by_group_)
      registry->end(id);
  by_group_.clear();
}

} // namespace pessoa::node
