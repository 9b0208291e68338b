#include "actors/supervisor/supervisor.hpp"

#include "actors/supervision.hpp"
#include "actors/type_ids.hpp"

namespace pessoa::actors {

void supervisor_state::start(environment* env, supervised_actors children) {
  env_ = env;
  children_ = std::move(children);
  self->monitor(children_.broker);
  self->monitor(children_.controller);
  self->monitor(children_.gateway);
  if (children_.bucket != nullptr) self->monitor(children_.bucket);
}

void supervisor_state::stop(const ptr<node_stop>& command) {
  PESSOA_ASSERT(phase_ == phase::running);
  stopped_ = command->reply;
  if (children_.bucket == nullptr) return stop_broker();
  phase_ = phase::stopping_bucket;
  self->send(children_.bucket, retire_atom::value);
}

void supervisor_state::stop_broker() {
  phase_ = phase::stopping_broker;
  auto reply = make_responder<bool>(
      [closed = logs_closed_](const result<bool>& clean) { *closed = clean.ok() && *clean; });
  self->send(children_.broker, std::make_shared<broker_stop>(broker_stop{std::move(reply)}));
}

// The controller answers from the job that closes its log, which may end after the actor does.
void supervisor_state::stop_controller() {
  phase_ = phase::stopping_controller;
  auto reply =
      make_responder<bool>([stopped = std::move(stopped_), logs_closed = *logs_closed_](
                               const result<bool>& closed) { stopped->answer(logs_closed && closed.ok()); });
  self->send(children_.controller, std::make_shared<controller_stop>(controller_stop{std::move(reply)}));
}

void supervisor_state::on_down(const caf::down_msg& down) {
  if (children_.bucket != nullptr && down.source == children_.bucket) {
    if (down.reason || phase_ != phase::stopping_bucket)
      return report_lost_child(*env_, "the bucket actor", down);
    stop_broker();
  } else if (down.source == children_.broker) {
    if (down.reason || phase_ != phase::stopping_broker) return report_lost_child(*env_, "the broker", down);
    stop_controller();
  } else if (down.source == children_.controller) {
    if (down.reason || phase_ != phase::stopping_controller)
      return report_lost_child(*env_, "the controller", down);
    phase_ = phase::stopping_gateway;
    self->send_exit(children_.gateway, caf::exit_reason::user_shutdown);
  } else {
    if (phase_ != phase::stopping_gateway) return report_lost_child(*env_, "the gateway", down);
    self->quit();
  }
}

supervisor_actor::behavior_type supervisor(supervisor_actor::stateful_pointer<supervisor_state> self,
                                           environment* env, supervised_actors children) {
  supervise(self, env, "supervisor");
  self->set_down_handler([self](const caf::down_msg& down) { self->state.on_down(down); });
  self->state.start(env, std::move(children));
  return {
      [self](const ptr<node_stop>& m) { self->state.stop(m); },
  };
}

} // namespace pessoa::actors
