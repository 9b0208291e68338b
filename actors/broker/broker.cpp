#include "actors/broker/broker.hpp"

#include "actors/supervision.hpp"
#include "actors/type_ids.hpp"

namespace pessoa::actors {

broker_actor::behavior_type broker(broker_actor::stateful_pointer<broker_state> self, environment* env) {
  supervise(self, env, "broker");
  self->set_down_handler([self](const caf::down_msg& down) { self->state.on_down(down); });
  self->state.start(env);
  return {
      [self](const ptr<metadata_committed>& m) { self->state.committed(*m); },
      [self](const ptr<index_wait>& m) { self->state.wait_for(m); },
      [self](const ptr<all_ready_wait>& m) { self->state.wait_all_ready(m); },
      [self](const ptr<partition_leading>& m) { self->state.leading(*m); },
      [self](const ptr<replica_failed>& m) { self->state.failed(*m); },
      [self](const ptr<replica_released>& m) { self->state.released(*m); },
      [self](const ptr<failure_reported>& m) { self->state.reported(*m); },
      [self](const ptr<replica_wanted>& m) { self->state.wanted(m->key); },
      [self](roles_atom) { self->state.roles_taken(); },
      [self](disk_atom) { self->state.check_disk(); },
      [self](make_room_atom) { self->state.look_for_room(); },
      [self](poll_atom) { self->state.poll_disk(); },
      [self](scrub_atom) { self->state.scrub(); },
      [self](const ptr<peer_linked>& m) { self->state.on_peer_linked(m); },
      [self](const ptr<worker_command>& m) { self->state.dispatch(m); },
      [self](const ptr<loss_acceptance>& m) { self->state.accept_loss(m); },
      [self](const ptr<broker_leave>& m) { self->state.leave(m); },
      [self](const ptr<broker_stop>& m) { self->state.stop(m); },
      [self](const ptr<log_opened>& m) { self->state.opened(*m); },
      [self](const ptr<replica_gone>& m) { self->state.gone(*m); },
      [self](const ptr<replica_rebuilt>& m) { self->state.rebuilt(*m); },
      [self](const ptr<leftovers_found>& m) { self->state.leftovers(*m); },
      [self](upkeep_atom) { self->state.upkeep(); },
      [self](tick_atom) { self->state.publish(); },
  };
}

} // namespace pessoa::actors
