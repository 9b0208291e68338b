// Checks the table of a coordinator's partition after each step of its replica: it has only committed records, and exactly
// those of the node's own log up to its position.
#pragma once

#include "simulations/world/world.hpp"

namespace pessoa::sim {

struct table_checks {
  static constexpr const char* committed = "tables_are_committed";
  static constexpr const char* committed_about = "a table has no record above the high watermark";
  static constexpr const char* match = "tables_match_their_logs";
  static constexpr const char* match_about =
      "a table has the newest value of each key in its log, up to the position that it names";
};

// From now on, as long as the world runs.
void check_tables(world& of);

} // namespace pessoa::sim
