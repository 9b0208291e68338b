#include "actors/direct_delivery.hpp"

#include <caf/actor_system.hpp>
#include <caf/execution_unit.hpp>
#include <caf/logger.hpp>
#include <caf/resumable.hpp>
#include <caf/scheduler/abstract_coordinator.hpp>

#include <mutex>

namespace pessoa::actors {

namespace {

// The sender has its own work, so a worker takes over a receiver that others keep busy.
constexpr size_t messages_max = 8;

// CAF passes an actor that a message has woken to the sender's execution unit. This one only keeps it.
struct woken_actor final : caf::execution_unit {
  using execution_unit::execution_unit;
  void exec_later(caf::resumable* woken) override { job = woken; }

  caf::resumable* job = nullptr; // with a reference
};

} // namespace

void direct_delivery::close() {
  open_ = false;
  std::lock_guard all_ended{running_};
}

void direct_delivery::deliver(caf::abstract_actor& to, caf::mailbox_element_ptr message) const {
  std::shared_lock running{running_};
  if (!open_) return to.enqueue(std::move(message), nullptr);
  auto& system = to.home_system();
  woken_actor woken{&system};
  to.enqueue(std::move(message), &woken);
  if (woken.job == nullptr) return;
  // The system's own unit passes the actors that the receiver wakes to the scheduler.
  if (woken.job->resume(system.dummy_execution_unit(), messages_max) == caf::resumable::resume_later)
    system.scheduler().enqueue(woken.job);
  else
    intrusive_ptr_release(woken.job);
  if (ran_) ran_(to);
  // A spawn leaves the system's logger with this thread, and the system's end would wait for it.
  caf::logger::set_current_actor_system(nullptr);
}

} // namespace pessoa::actors
