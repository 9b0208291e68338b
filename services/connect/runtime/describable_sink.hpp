// A sink that reads the descriptions of its topics. docs/reference/columns.md
#pragma once

#include "pessoa/connect/connector.hpp"

namespace pessoa::connect {

// A second base class of such a sink.
class describable_sink {
public:
  virtual ~describable_sink() = default;
  // Before any check or opening. It is left out if the cluster cannot be reached.
  virtual void use_cluster(const client::cluster& cluster) = 0;
};

} // namespace pessoa::connect
