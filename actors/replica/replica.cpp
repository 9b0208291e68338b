#include "actors/replica/replica.hpp"

#include "actors/archive/bucket_answer.hpp"
#include "actors/supervision.hpp"
#include "actors/type_ids.hpp"

namespace pessoa::actors {

replica_actor::behavior_type replica(replica_actor::stateful_pointer<replica_state> self, environment* env,
                                     broker_actor broker, log_box log, topic_config config) {
  supervise(self, env, "replica");
  self->set_down_handler([self](const caf::down_msg& down) { self->state.on_down(down); });
  self->state.start(env, std::move(broker), std::move(*log), std::move(config));
  // CAF compares the type names in this order, so the messages of a commit come first.
  return {
      [self](const ptr<peer_word>& m) { self->state.hear(m); },
      [self](const ptr<log_job_done>& m) { self->state.job_done(*m); },
      [self](const ptr<role_command>& m) { self->state.take_role(m); },
      [self](const ptr<status_query>& m) { self->state.status(m); },
      [self](const ptr<settings_change>& m) { self->state.apply(m->config); },
      [self](upkeep_atom) { self->state.upkeep(); },
      [self](make_room_atom) { self->state.make_room(); },
      [self](const ptr<peer_linked>& m) { self->state.link_changed(*m); },
      [self](const ptr<fetch_command>& m) { self->state.fetch(m); },
      [self](const ptr<fetch_abandoned>& m) { self->state.abandon(m->command); },
      [](const ptr<paced_fetch>& m) { m->reply->answer(std::move(m->answer)); },
      [self](routes_atom) { self->state.links_changed(); },
      [self](const ptr<links_changed>& m) { self->state.tell_leader(m); },
      [self](leaving_atom) { self->state.prepare_stop(); },
      [self](const ptr<replica_stop>& m) { self->state.stop(m); },
      [self](const ptr<log_returned>& m) { self->state.log_back(m); },
      [self](const ptr<epoch_failed>& m) { self->state.failed(m->why, m->damaged); },
      [self](const ptr<verify_command>& m) { self->state.verify(m); },
      [self](const ptr<compaction_done>& m) { self->state.compacted(*m); },
      [self](compact_atom) { self->state.compact(); },
      [self](const ptr<table_query>& m) { self->state.query_table(m); },
      [self](const ptr<table_job_done>& m) { self->state.table_done(*m); },
      [self](const ptr<bucket_answer>& m) { self->state.answered(*m); },
      [self](fold_atom) { self->state.fold(); },
      [self](index_atom) { self->state.fold_index(); },
      [self](const ptr<replica_closed>& m) { self->state.closed(*m); },
      [self](tick_atom) { self->state.tick(); },
  };
}

} // namespace pessoa::actors
