// Promises of a cluster whose nodes are far apart. All but the watch's constructor do nothing in a world that has failed.
#pragma once

#include "simulations/world/world.hpp"

namespace pessoa::sim::site_checks {

inline constexpr const char* leaders = "leaders_return";
inline constexpr const char* leaders_about =
    "after the faults stop, a partition is led in its leader rack, if a replica there can lead";
inline constexpr const char* quiet = "calm_has_no_election";
inline constexpr const char* quiet_about =
    "without faults, a cluster with sites loses no link, fences no node and elects no controller";
inline constexpr const char* pipelines = "pipelines_settle";
inline constexpr const char* pipelines_about =
    "after the faults stop, followers do not restart their fetches again and again";

// Lets the world run until the leaders are back. Requires: the cluster is whole.
void await_leaders(world& of);
// Lets the world run until then. Requires: the cluster is whole, and nothing disturbs it meanwhile.
void watch_calm(world& of, world_time until);

// From the end of the faults on, while clients still write.
class pipeline_watch {
public:
  explicit pipeline_watch(world& of);
  void judge() const;

private:
  world& world_;
  uint64_t restarts_before_;
};

} // namespace pessoa::sim::site_checks
