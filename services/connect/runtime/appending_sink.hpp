// A sink whose destination may hold a row twice if a snapshot sends it again.
#pragma once

#include "pessoa/connect/connector.hpp"

namespace pessoa::connect {

class appending_sink : public sink {
public:
  // As the destination is now. Requires: the partition is open.
  virtual result<bool> appends(const sink_partition& partition) = 0;
};

} // namespace pessoa::connect
