// One epoch of a partition, and the machine that leads in it.
#pragma once

#include "schema/ids.hpp"

#include <string>

namespace pessoa::sim {

struct leadership {
  leader_epoch epoch = no_epoch;
  std::string host;
  friend bool operator==(const leadership&, const leadership&) = default;
};

} // namespace pessoa::sim
