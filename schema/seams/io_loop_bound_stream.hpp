// Moves a connection from one loop of a network to another.
#pragma once

#include "schema/seams/io_loop.hpp"

namespace pessoa {

// A stream that keeps objects of its loop, or wraps one that may. Those of a network in one thread need not be such.
class loop_bound_stream : public kj::AsyncIoStream {
public:
  virtual kj::Promise<void> leave_loop() = 0;
  virtual void enter_loop(io_loop& loop) = 0;
};

// On its loop. Requires: no read or write is pending. Afterwards any thread may destroy it, or call enter_loop().
inline kj::Promise<void> leave_loop(kj::AsyncIoStream& stream) {
  auto* bound = dynamic_cast<loop_bound_stream*>(&stream);
  return bound != nullptr ? bound->leave_loop() : kj::Promise<void>{kj::READY_NOW};
}

// On `loop`. Throws a kj::Exception if the loop cannot watch the stream.
inline void enter_loop(kj::AsyncIoStream& stream, io_loop& loop) {
  if (auto* bound = dynamic_cast<loop_bound_stream*>(&stream)) bound->enter_loop(loop);
}

} // namespace pessoa
