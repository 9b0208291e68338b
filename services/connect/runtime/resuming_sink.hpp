// A sink whose destination stores no offsets, and that must know whether it is new there.
#pragma once

#include "pessoa/connect/connector.hpp"

namespace pessoa::connect {

class resuming_sink : public sink {
public:
  // Before each opening. `resumes`: the group has passed records that the topic still has, in any partition.
  virtual void set_resumes(bool resumes) = 0;
};

} // namespace pessoa::connect
