// The member actors that a group coordinator monitors, and what each of them stands for.
#pragma once

#include "actors/interfaces.hpp"
#include "protocol/group/group_coordinator.hpp"

#include <caf/system_messages.hpp>

#include <map>
#include <set>
#include <string>
#include <vector>

namespace pessoa::actors {

class member_monitor {
public:
  // Call after `groups` has handled the command. Monitors the command's member actor, if it has one.
  template <class Self>
  void watch(Self* self, const group_command& command, protocol::group_coordinator& groups) {
    if (command.member != nullptr && add(command, groups)) self->monitor(command.member);
  }
  void answered(const group_command& command);

  // Abandons the member's parked requests, which it returns, and starts its grace period. `groups` is null
  // while the coordinator loads: every member then gets its whole session anyway.
  std::set<protocol::request_id> on_down(const caf::down_msg& down, protocol::group_coordinator* groups,
                                         const clock& time);

  // Pushes the rebalances that `groups` has begun since the last call to their native members.
  template <class Self>
  void push_rebalances(Self* self, protocol::group_coordinator& groups) const {
    for (const auto& group : groups.decisions().take_rebalances())
      for (auto at = native_.lower_bound({group, 0}); at != native_.end() && at->first.first == group; ++at)
        self->send(at->second, rebalance_atom::value);
  }

private:
  struct connection {
    std::string group;
    uint64_t number = 0;
    std::set<std::string> member_ids;      // whose sessions depend on it
    std::set<protocol::request_id> parked; // joins and syncs
  };

  // Returns whether the actor is new.
  bool add(const group_command& command, protocol::group_coordinator& groups);

  std::map<caf::actor_id, connection> connections_;
  std::map<std::pair<std::string, caf::actor_id>, member_actor> native_; // by group
};

} // namespace pessoa::actors
