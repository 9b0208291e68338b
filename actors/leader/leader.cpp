#include "actors/leader/leader.hpp"

#include "actors/supervision.hpp"
#include "actors/type_ids.hpp"

namespace pessoa::actors {

leader_actor::behavior_type leader(leader_actor::stateful_pointer<leader_state> self,
                                   leader_options options) {
  supervise(self, options.env, "leader");
  self->state.start(std::move(options));
  // CAF compares the type names in this order, so the messages of a commit come first.
  return {
      [self](const ptr<peer_word>& m) { self->state.hear(*m); },
      [self](const ptr<produce_command>& m) { self->state.produce(m); },
      [self](const ptr<fetch_command>& m) { self->state.fetch(m); },
      [self](const ptr<commit_done>& m) { self->state.commit_finished(*m); },
      [self](const ptr<commit_written>& m) { self->state.on_written(m->end); },
      [self](const ptr<index_query>& m) { self->state.query(m); },
      [self](const ptr<index_answered>& m) { self->state.answered(std::move(*m)); },
      [self](const ptr<fetch_abandoned>& m) { self->state.abandon(m->command); },
      [self](const ptr<offset_query>& m) { self->state.query(m); },
      [self](const ptr<epoch_query>& m) { self->state.query(m); },
      [self](const ptr<status_query>& m) { self->state.status(m); },
      [self](const ptr<delete_records_command>& m) { self->state.delete_records(m); },
      [self](const ptr<settings_change>& m) { self->state.apply(m->config, m->index); },
      [self](upkeep_atom) { self->state.upkeep(); },
      [self](make_room_atom) { self->state.make_room(); },
      [self](const ptr<archive_request>& m) { self->state.serve(*m); },
      [self](log_used_atom) { self->state.note_log_used(); },
      [self](const ptr<role_command>& m) { self->state.learn(*m); },
      [self](const ptr<links_changed>& m) { self->state.learn(*m); },
      [self](const ptr<transaction_message>& m) { self->state.receive(*m); },
      [self](routes_atom) { self->state.on_routes(); },
      [self](retire_atom) { self->state.retire(); },
      [self](const ptr<upkeep_done>& m) { self->state.upkeep_finished(*m); },
      [self](const ptr<compaction_done>& m) { self->state.compacted(*m); },
      [self](compact_atom) { self->state.compact_again(); },
      [self](const ptr<follower_read_admitted>& m) { self->state.read_for_follower(std::move(*m)); },
      [self](const ptr<follower_read>& m) { self->state.read_finished(*m); },
      [self](const ptr<paced_fetch>& m) { self->state.hold(m); },
      [self](const ptr<proposal_answered>& m) { self->state.answered(*m); },
      [self](tick_atom) { self->state.tick(); },
  };
}

} // namespace pessoa::actors
