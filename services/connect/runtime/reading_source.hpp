// A source whose input is topics of the same cluster.
#pragma once

#include "client/rpc/group_engine.hpp"

#include <vector>

namespace pessoa::connect {

// A further base class of such a source.
class reading_source {
public:
  virtual ~reading_source() = default;
  // After each read. They are committed with its batch, so that the group's lag shows what has no results yet.
  virtual std::vector<client::group_position> take_offsets() = 0;
};

} // namespace pessoa::connect
