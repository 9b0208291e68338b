// Bounds a question that the engine would repeat for longer than a lease lasts. On the loop.
#pragma once

#include "client/rpc/engine.hpp"

namespace pessoa::client {

inline kj::Promise<void> delay(engine& core, duration time) {
  return core.loop().timer().afterDelay(time.count() * kj::NANOSECONDS);
}

// Error also: timed_out, with `late` as its message.
template <class T>
kj::Promise<result<T>> within(engine& core, duration limit, const char* late, kj::Promise<result<T>> answer) {
  return answer.exclusiveJoin(delay(core, limit).then([late] { return result<T>{ec::timed_out, late}; }));
}

} // namespace pessoa::client
