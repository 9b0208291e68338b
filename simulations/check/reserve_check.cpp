#include "simulations/check/reserve_check.hpp"

#include "actors/environment.hpp"
#include "actors/routing.hpp"
#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa::sim {

reserve_check::reserve_check(world& of, cluster_checks& cluster) : world_(of), cluster_(cluster) {
  cluster.saw_leader = [this](const protocol::partition_leader& leader) {
    auto& known = newest_[leader.key()];
    if (leader.epoch() >= known.epoch) known = {leader.epoch(), leader.last_stable(), leader.log_end()};
  };
}

void reserve_check::run(const std::function<world_time()>& limit) {
  auto& nodes = world_.nodes();
  const bool has_reserves = std::ranges::all_of(
      nodes, [](auto& node) { return node.settings().disk_reserve_bytes >= (32U << 20); });
  if (!has_reserves
      || !world_.run_while_not([this] { return !cluster_.trouble(); }, world_.now() + 10 * second))
    return;
  auto spared = world_.seed() % (nodes.size() + 1);
  for (auto& node : nodes) {
    if (spared-- == 0 || node.retired()) continue;
    world_.say_fault(node.name() + " stays below its disk reserve until all open transactions have ended");
    node.disk().set_capacity(node.disk().bytes_used() + node.settings().disk_reserve_bytes / 2);
  }
  world_.run_until(world_.now() + 2 * second);
  const auto before = newest_;
  const auto began = world_.now();
  while (!world_.failed() && stalled(before) && world_.now() < began + limit())
    world_.run_until(world_.now() + second / 4);
  if (const auto why = stalled(before); why && !world_.failed()) world_.fail(name, *why);
  for (auto& node : nodes)
    node.disk().set_capacity(sim_disk_options{}.capacity_bytes);
}

std::optional<std::string> reserve_check::stalled(const std::map<partition_key, log_ends>& before) const {
  const auto ready = std::ranges::find_if(world_.nodes(), [](auto& node) { return node.ready(); });
  if (ready == world_.nodes().end()) return "no node is up";
  const auto routes = ready->environment()->routes->load();
  for (const auto& [key, then] : before) {
    const auto* topic = routes->find(key.topic);
    const auto& now = newest_.at(key);
    if (topic != nullptr && now.stable < std::min(then.end, now.end))
      return joined(topic->name, "/", key.index, " is stable up to offset ", now.stable,
                    ", and has ended at ", then.end, " since the disks are full");
  }
  return std::nullopt;
}

} // namespace pessoa::sim
