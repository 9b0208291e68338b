// While disks stay below their reserve, open transactions still end and uncommitted records still commit. Otherwise
// retention could never free the space.
#pragma once

#include "simulations/check/cluster_checks.hpp"

#include <functional>

namespace pessoa::sim {

class reserve_check {
public:
  static constexpr const char* name = "full_disks_let_finish";
  static constexpr const char* about =
      "while disks stay below their reserve, the last stable offset reaches the end that each log had";

  // Takes over `cluster.saw_leader`, and lives as long as the world runs.
  reserve_check(world& of, cluster_checks& cluster);

  // Fills all disks, or all but one, and runs the world until the logs are stable or `limit()` has passed. The disks have
  // space again afterwards. Does nothing if the cluster does not become whole first.
  void run(const std::function<world_time()>& limit);

private:
  struct log_ends {
    leader_epoch epoch = no_epoch;
    offset stable{0}, end{0};
  };

  [[nodiscard]] std::optional<std::string> stalled(const std::map<partition_key, log_ends>& before) const;

  world& world_;
  cluster_checks& cluster_;
  std::map<partition_key, log_ends> newest_;
};

} // namespace pessoa::sim
