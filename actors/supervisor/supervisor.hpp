// The SUPERVISOR role: monitors bucket, broker, controller and gateway. If one of them ends before it was asked to, or with an
// error, the process ends and recovers from disk. An orderly stop ends them in this order, each after the `down` of the
// one before, because the broker needs the controller until its last log is closed.
#pragma once

#include "actors/environment.hpp"
#include "actors/interfaces.hpp"

#include <caf/system_messages.hpp>

namespace pessoa::actors {

struct supervised_actors {
  broker_actor broker;
  controller_actor controller;
  gateway_actor gateway;
  bucket_actor bucket = {}; // null without --bucket
};

struct supervisor_state {
  static inline const char* name = "supervisor";
  using pointer = supervisor_actor::stateful_pointer<supervisor_state>;

  explicit supervisor_state(pointer self_pointer) : self(self_pointer) {}

  void start(environment* env, supervised_actors children);
  void stop(const ptr<node_stop>& command);
  void on_down(const caf::down_msg& down);

private:
  enum class phase : uint8_t {
    running,
    stopping_bucket,
    stopping_broker,
    stopping_controller,
    stopping_gateway
  };

  void stop_broker();
  void stop_controller();

  pointer self;
  environment* env_ = nullptr;
  supervised_actors children_;
  phase phase_ = phase::running;
  responder_ptr<bool> stopped_;
  std::shared_ptr<bool> logs_closed_ =
      std::make_shared<bool>(false); // set by the broker's answer, before its `down`
};

supervisor_actor::behavior_type supervisor(supervisor_actor::stateful_pointer<supervisor_state> self,
                                           environment* env, supervised_actors children);

} // namespace pessoa::actors
