#include "simulations/check/cut_check.hpp"

#include "schema/base/joined.hpp"
#include "schema/seams/io_loop.hpp"

#include <algorithm>

namespace pessoa::sim {

namespace {

// Two leases for a link that fails in one direction, the time that is left to the controller, and a margin.
constexpr world_time wait_max = 4 * second;
// Between sites each of those leases grows by four, and the controller's time by six.
constexpr int64_t round_trips_of_cut = 14;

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
    if (now - std::max(seen.since, resumed) > wait_max + round_trips_of_cut * world_.net().sites().round_trip)
      return joined(to_string(leader.key()), ": the link to node ", member,
                    " has been cut for seconds, and the leader still waits for it");
  }
  return std::nullopt;
}

} // namespace pessoa::sim
