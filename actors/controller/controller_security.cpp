// A permissive cluster begins to enforce: each node's controller watches and reports, and the leading one decides.
#include "actors/controller/controller_state.hpp"

namespace pessoa::actors {

void controller_state::watch_callers() {
  enforcement_.look(image_, env_->quiet_for(), now());
  env_->note_time_to_enforce(enforcement_.time_left());
}

void controller_state::report_quiet_if_due() {
  if (now() < next_quiet_report_) return;
  next_quiet_report_ = now() + protocol::enforcement_watch::look_interval;
  watch_callers();
  const auto leader = raft().leader();
  if (enforcement_.time_left() == duration{0} && leader && !raft().leads() && leases_->is_linked(*leader))
    env_->peers->send(*leader,
                      peer::message{peer::ask_controller{++last_id_, report_quiet_request{env_->process}}});
}

controller_state::records controller_state::enforce_if_quiet() {
  watch_callers();
  auto out = enforcement_.decide(image_, env_->self, now());
  if (!out.empty())
    env_->log->info(
        "controller",
        "the wait for clients without a login is over: the cluster now enforces TLS, login and its rules");
  return out;
}

} // namespace pessoa::actors
