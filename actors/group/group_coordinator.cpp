#include "actors/group/group_coordinator.hpp"

#include "actors/supervision.hpp"
#include "actors/type_ids.hpp"

namespace pessoa::actors {

group_coordinator_actor::behavior_type
group_coordinator(group_coordinator_actor::stateful_pointer<group_coordinator_state> self,
                  group_coordinator_options options) {
  supervise(self, options.env, "group coordinator");
  self->set_down_handler([self](const caf::down_msg& down) { self->state.on_member_down(down); });
  self->state.start(std::move(options));
  return {
      [self](const ptr<group_command>& m) { self->state.handle(m); },
      [self](const ptr<transaction_message>& m) { self->state.receive(*m); },
      [self](const ptr<found_epoch>& m) { self->state.on_epoch_found(*m); },
      [self](routes_atom) { self->state.on_routes(); },
      [self](retire_atom) { self->state.retire(); },
      [self](upkeep_atom) { self->state.upkeep(); },
      [self](const ptr<coordinator_log_event>& m) { self->state.on_log_event(*m); },
      [self](tick_atom) { self->state.tick(); },
  };
}

} // namespace pessoa::actors
