#include "actors/controller/controller.hpp"

#include "actors/supervision.hpp"
#include "actors/type_ids.hpp"

namespace pessoa::actors {

namespace {

// Translates the answer into the type of the caller's responder.
template <class Reply, class Translate>
controller_state::answer_function answer_to(responder_ptr<Reply> reply, Translate translate) {
  return [reply = std::move(reply), translate](const error& refused, const controller_outcome& outcome) {
    if (refused.code != ec::none) return reply->answer(refused);
    reply->answer(translate(outcome));
  };
}

committed_change change_of(const controller_outcome& outcome) { return {outcome.index, outcome.topic}; }

} // namespace

controller_actor::behavior_type controller(controller_actor::stateful_pointer<controller_state> self,
                                           environment* env, metadata_box opened,
                                           std::shared_ptr<cluster_created> first) {
  supervise(self, env, "controller");
  self->state.start(env, std::move(*opened), *first);
  return {
      [self](const ptr<controller_command>& m) {
        self->state.ask(m->what,
                        answer_to(m->reply, [](const controller_outcome& outcome) { return outcome; }));
      },
      [self](const ptr<create_topic_command>& m) {
        self->state.ask(m->request, answer_to(m->reply, change_of));
      },
      [self](const ptr<alter_topic_command>& m) {
        self->state.ask(m->request, answer_to(m->reply, change_of));
      },
      [self](const ptr<delete_topic_command>& m) {
        self->state.ask(delete_topic_request{m->name, m->id}, answer_to(m->reply, change_of));
      },
      [self](const ptr<register_node_command>& m) {
        self->state.ask(register_node_request{m->registration}, answer_to(m->reply, change_of));
      },
      [self, env](const ptr<allocate_producer_ids_command>& m) {
        self->state.ask(allocate_producer_ids_request{env->self},
                        answer_to(m->reply, [](const controller_outcome& outcome) {
                          return protocol::producer_id_block{outcome.first_producer, outcome.producers};
                        }));
      },
      [self](const broker_actor& broker) { self->state.subscribe(broker); },
      [self](const ptr<peer_word>& m) { self->state.hear(*m); },
      [self](const ptr<peer_changed>& m) { self->state.hear(*m); },
      [self](const ptr<controller_stop>& m) { self->state.stop(m); },
      [self](const ptr<metadata_commit_done>& m) { self->state.commit_finished(*m); },
      [self](const ptr<metadata_position_saved>& m) { self->state.position_saved(*m); },
      [self](const ptr<metadata_snapshot_written>& m) { self->state.snapshot_written(*m); },
      [self](tick_atom) { self->state.tick(); },
  };
}

} // namespace pessoa::actors
