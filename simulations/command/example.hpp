// The commented scenario that `pessoa simulate --example` prints.
#pragma once

#include <string_view>

namespace pessoa::sim {

inline constexpr std::string_view example_scenario = R"toml(# Save this as cut.toml, edit it, and run it:
#   pessoa simulate --scenario cut.toml --story
#   pessoa simulate --scenario cut.toml --seeds 1..50    # the same faults, other timings
title = "a leader is cut off, then the controller dies"

# Topics are named t1, t2, ... Clients work for `seconds` of virtual time.
# For a cluster over three sites, add: sites = ["east", "west", "north"], round_trip = "80ms"
cluster = { nodes = 5, seconds = 60, topics = 2, partitions = 3 }

# Writers are idempotent, plain writers are not. With group_members = 2 there is a consumer group named g.
workload = { writers = 2, plain_writers = 0, readers = 2 }

# Settings, named as in the manual. All others keep their defaults.
# node = { replica-lag-max = "5s" }
# topic = { retention.ms = 600000 }
# client = { linger.ms = 20 }

# at:         from the start of the load
# do:         kill, stop, power, pause, cut_off, cut_link, slow_link, slow_disk, hung_disk, full_disk,
#             bucket_down (beside bucket = true)
# who:        node 2, leader t1/0, follower t1/0, controller, coordinator g, site east, all
# for, until: when that same node is healed. Without them, kill, stop and power restart it at once
timeline = [
  { at = "10s", do = "cut_off", who = "leader t1/0", until = "30s" },
  { at = "40s", do = "kill", who = "controller", for = "5s" },
  # { at = "46s", do = "cut_link", who = "node 1", to = "node 2", one_way = true, for = "2s" },
  # { at = "48s", do = "slow_link", who = "node 1", to = "all", delay = "50ms", for = "2s" },
  # { at = "50s", do = "slow_disk", who = "follower t2/1", delay = "20ms", for = "2s" },
  # { at = "52s", do = "full_disk", who = "node 3", free = "4KiB", for = "2s" },
]

# No acknowledged record may be lost, whatever stands here. Further keys: acknowledged_min, failed_max.
expect = { write_pause_max = "15s", doubled_max = 0 }
)toml";

} // namespace pessoa::sim
