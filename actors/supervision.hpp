// Supervision inside a node: an actor that fails unexpectedly ends the process, which restarts from disk. No
// node goes on with a part of its actors (failures C11). Expected ends are written at each role.
#pragma once

#include "actors/environment.hpp"

#include <caf/error.hpp>
#include <caf/scheduled_actor.hpp>
#include <caf/system_messages.hpp>

#include <exception>
#include <string>

namespace pessoa::actors {

// Reports a child that has ended unexpectedly, which ends the process.
inline void report_lost_child(const environment& env, const std::string& child, const caf::down_msg& down) {
  env.fatal(child + " ended unexpectedly: " + (down.reason ? caf::to_string(down.reason) : "no error"));
}

// To be called first in every behaviour.
template <class Self>
void supervise(Self* self, environment* env, const char* role) {
  if (env->born) env->born(self->address());
  self->set_exception_handler([env, role](std::exception_ptr& thrown) -> caf::error {
    std::string what = "unknown exception";
    try {
      std::rethrow_exception(thrown);
    } catch (const std::exception& e) {
      what = e.what();
    } catch (...) { // its type says nothing to us
    }
    env->fatal(std::string{role} + " threw: " + what);
    return caf::exit_reason::unhandled_exception;
  });
}

} // namespace pessoa::actors
