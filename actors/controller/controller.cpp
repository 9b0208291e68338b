#include "actors/controller/controller.hpp"

#include "actors/supervision.hpp"
#include "actors/type_ids.hpp"

namespace pessoa::actors {

controller_actor::behavior_type controller(controller_actor::stateful_pointer<controller_state> self,
                                           environment* env, metadata_box opened,
                                           std::shared_ptr<cluster_created> first) {
  supervise(self, env, "controller");
  self->set_down_handler([self](const caf::down_msg& down) { self->state.on_down(down); });
  self->state.start(env, std::move(*opened), *first);
  return {
      [self](const ptr<controller_command>& m) { self->state.ask(*m); },
      [self](const broker_actor& broker) { self->state.subscribe(broker); },
      [self](const ptr<peer_word>& m) { self->state.hear(*m); },
      [self](const ptr<peer_linked>& m) { self->state.on_peer_linked(*m); },
      [self](const ptr<controller_stop>& m) { self->state.stop(m); },
      [self](const ptr<metadata_commit_done>& m) { self->state.commit_finished(*m); },
      [self](const ptr<metadata_position_saved>& m) { self->state.position_saved(*m); },
      [self](const ptr<metadata_snapshot_written>& m) { self->state.snapshot_written(*m); },
      [self](tick_atom) { self->state.tick(); },
  };
}

} // namespace pessoa::actors
