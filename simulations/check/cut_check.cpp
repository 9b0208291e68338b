#include "simulations/check/cut_check.hpp"

#include "schema/base/joined.hpp"
#include "schema/seams/io_loop.hpp"
#include "simulations/world/coordinator.hpp"

#include <caf/actor_system.hpp>
#include <caf/scheduled_actor.hpp>

#include <algorithm>
#include <string_view>

namespace pessoa::sim {

namespace {

// Two leases for a link that fails in one direction, the time that is left to the controller, and a margin.
constexpr world_time wait_max = 4 * second;
// Between sites each of those leases grows by four, and the controller's time by six.
constexpr int64_t round_trips_of_cut = 14;
// The share of the two leases in each of these.
constexpr world_time two_leases = 2 * second;
constexpr int64_t round_trips_of_two_leases = 8;

// A peer actor has a message and has not run yet. Only the fault late_down makes that last.
bool has_waiting_peer_actor(const node_process& life) {
  if (life.actors().empty()) return false;
  const auto& jobs = dynamic_cast<coordinator&>(life.actors().front().home_system().scheduler()).jobs;
  return std::any_of(jobs.begin(), jobs.end(), [](caf::resumable* job) {
    const auto* actor = dynamic_cast<caf::scheduled_actor*>(job);
    return actor != nullptr && std::string_view{actor->name()} == "peer";
  });
}

} // namespace

std::optional<std::string> cut_check::check(const protocol::partition_leader& leader,
                                            const actors::routing_snapshot& routes, world_time resumed) {
  const bool waits = !leader.in_sync().outstanding() && !leader.cut_off() && !leader.failure()
                     && leader.check_epoch(std::nullopt).ok();
  const auto now = world_.now();
  const auto& here = node_.on().address();
  for (auto member : leader.in_sync().committed().state.isr) {
    auto known = routes.nodes.find(member);
    if (known == routes.nodes.end()) continue;
    auto there = parse_host_port(known->second.registration.peer);
    if (!there.ok()) continue;
    auto cut_until = std::max(world_.net().blocked_until(here, there->host),
                              world_.net().blocked_until(there->host, here));
    if (!waits || cut_until <= now) {
      waits_.erase({leader.key(), member});
      continue;
    }
    auto& seen = waits_[{leader.key(), member}];
    if (seen.epoch != leader.epoch() || seen.cut_until <= now) seen = {leader.epoch(), now};
    seen.cut_until = cut_until;
    const auto round_trip = world_.net().sites().round_trip;
    // The broker learns of a lost link when its peer actor exits. While the simulator holds that back, the wait
    // stands still at the end of the leases, so that only the controller's time and the margin remain afterwards.
    if (known->second.linked && has_waiting_peer_actor(*node_.life()))
      seen.since = std::max(seen.since, now - two_leases - round_trips_of_two_leases * round_trip);
    if (now - std::max(seen.since, resumed) > wait_max + round_trips_of_cut * round_trip)
      return joined(to_string(leader.key()), ": the link to node ", member,
                    " has been cut for seconds, and the leader still waits for it");
  }
  return std::nullopt;
}

} // namespace pessoa::sim
