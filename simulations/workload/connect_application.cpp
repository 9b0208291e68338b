#include "simulations/workload/connect_application.hpp"

#include "simulations/workload/hosted_connectors.hpp"

namespace pessoa::sim {

namespace {

constexpr world_time arrival_wait_max = 140 * second;

} // namespace

void connect_application::start() {
  auto launch = [this](client_process& in, sim_disk& /*disk*/,
                       const std::function<void(const std::string&)>& log) {
    return host_connectors(world_, in, systems_.definitions(), log);
  };
  workers_.emplace(world_, settings_, worker_count_,
                   worker_kind{"connect worker", "10.0.8.", complete, launch});
}

void connect_application::stop() {
  systems_.calm();
  await_completion(world_.now() + arrival_wait_max);
}

void connect_application::await_completion(world_time deadline) {
  if (!workers_) return;
  workers_->calm();
  const auto missing = systems_.missing();
  if (!missing) return workers_->stop();
  if (world_.now() > deadline) return world_.fail(complete, *missing + " has not arrived");
  world_.time().after(200 * millisecond, [this, deadline, alive = std::weak_ptr{alive_}] {
    if (!alive.expired()) await_completion(deadline);
  });
}

std::optional<std::string> connect_application::open() const {
  if (const auto missing = systems_.missing()) return "the connectors have not moved " + *missing;
  if (workers_ && !workers_->stopped()) return "the connect workers have not stopped";
  return std::nullopt;
}

} // namespace pessoa::sim
