// The leader's part in transactions: messages of and to coordinators, and markers.
#include "actors/leader/leader_state.hpp"

#include "actors/leader/failed_read.hpp"
#include "actors/transaction/delivery.hpp"
#include "actors/type_ids.hpp"
#include "schema/probes.hpp"

namespace pessoa::actors {

void leader_state::receive(const transaction_message& message) {
  carry_out(leader_->receive(message, env_->time->now(), env_->time->wall()));
}

void leader_state::on_routes() { carry_out(leader_->coordinators_changed(env_->time->now())); }

void leader_state::perform(protocol::append_marker& decided) {
  if (decided.unknown) report_lost_transaction(*env_, *reporter_, leader_->key(), *decided.unknown);
  waiting_bytes_ += decided.batch.size();
  waiting_.push_back({std::move(decided.batch), decided.now});
}

void leader_state::perform(transaction_message& message) {
  send_transaction_message(*env_, std::move(message));
}

void leader_state::send_with_markers(node_id follower, peer::replica_diverged diverged) {
  used_since_upkeep_ = files_open_ = true;
  env_->reads->post([log = log_, follower, diverged, env = env_, replica = replica_]() mutable {
    const auto start = log->start_with_markers();
    if (!start)
      return static_cast<void>(
          after_failed_read(start.error(), diverged.key, *env, replica)); // the follower asks again
    PESSOA_PROBE("last_markers_handed_over");
    diverged.log_start = start->first;
    diverged.last_markers = bytes::take(start->second.encode());
    env->peers->send(follower, peer::replica_message{std::move(diverged)});
  });
}

} // namespace pessoa::actors
