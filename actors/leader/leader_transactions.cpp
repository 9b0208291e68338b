// The leader's part in transactions: messages of and to coordinators, and markers.
#include "actors/leader/leader_state.hpp"

#include "actors/leader/restore_checks.hpp"
#include "actors/transaction/delivery.hpp"
#include "actors/type_ids.hpp"

namespace pessoa::actors {

void leader_state::receive(const transaction_message& message) {
  // A marker would take the offset of a restored record. Its coordinator repeats it until the restore has finished.
  if (is_being_restored(*env_, leader_->key().topic)) return;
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

} // namespace pessoa::actors
