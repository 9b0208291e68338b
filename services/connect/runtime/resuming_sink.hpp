// A sink that must know whether it is new, also where its destination has no offsets.
#pragma once

namespace pessoa::connect {

// A second base class of such a sink.
class resuming_sink {
public:
  virtual ~resuming_sink() = default;
  // Before each opening. `resumes`: the group has passed records that the topic still has, in any partition.
  virtual void set_resumes(bool resumes) = 0;
};

} // namespace pessoa::connect
