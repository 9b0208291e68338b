// Balancing by load waits, keeps the counts even, and leaves in place what it has moved. It also judges a scenario's
// expectations about load, by the records that the writers have had acknowledged.
#pragma once

#include "protocol/load/load_watch.hpp"
#include "simulations/run/scenario.hpp"
#include "simulations/workload/history.hpp"

namespace pessoa::sim {

class load_check {
public:
  static constexpr const char* name = "load_moves_by_its_rules";
  static constexpr const char* about =
      "a partition moves for load only after balance-wait, where the counts stay even, and then stays";

  // When the load begins. Lives as long as the world runs.
  load_check(world& of, const scenario& what, const history& past);

private:
  void look(const protocol::metadata_image& image, const protocol::load_watch& loads);
  void check_move(const moved_for_load& move);
  void check_counts(const protocol::metadata_image& image);
  void begin_last_quarter();
  void judge_last_quarter();

  world& world_;
  const scenario& what_;
  const history& past_;
  const world_time began_;
  const protocol::load_settings settings_;
  metadata_index seen_{-1};
  std::vector<std::pair<moved_for_load, world_time>> moves_;
  size_t moves_before_last_quarter_ = 0;
  std::map<place, int64_t> ends_before_last_quarter_;
};

} // namespace pessoa::sim
