#include "simulations/check/full_disk_check.hpp"

#include "actors/environment.hpp"
#include "schema/base/joined.hpp"

#include <utility>

namespace pessoa::sim {

full_disk_check::full_disk_check(world& of, node_place& node) : world_(of), node_(node) {
  of.after_step.emplace_back([this](process&) { look(); });
}

void full_disk_check::look() {
  if (std::exchange(life_, node_.lives()) != node_.lives()) {
    errors_before_ = node_.disk().faults().faults();
    was_ready_ = false;
    offline_since_.reset();
  }
  if (std::exchange(ends_, node_.own_ends()) != node_.own_ends() && was_ready_ && !had_io_error())
    return world_.fail(name,
                       node_.name() + " has ended without an I/O error: " + node_.last_end().value_or(""));
  was_ready_ = was_ready_ || node_.ready();
  if (calm_) look_at_replicas();
}

void full_disk_check::look_at_replicas() {
  constexpr world_time offline_max = 30 * second;
  const auto* env = node_.ready() ? node_.environment() : nullptr;
  if (env == nullptr || had_io_error() || env->counters->replicas_offline.load() == 0)
    return offline_since_.reset();
  if (!offline_since_) offline_since_ = world_.now();
  if (world_.now() - *offline_since_ > offline_max)
    world_.fail(name, joined("a replica of ", node_.name(), " has been offline for ", offline_max / second,
                             " seconds, although its disk has space and has had no I/O error"));
}

} // namespace pessoa::sim
