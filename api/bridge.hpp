// From a KJ promise to an actor and back: a responder whose answer fulfils a promise on the loop it was made on.
//
// The promise is a KJ object: it lives and dies on its loop. The responder may be answered, or die, on any thread; it
// posts. Under load many answers ride on one wake-up of the loop (io_loop::post).
#pragma once

#include "actors/responder.hpp"
#include "schema/seams/io_loop.hpp"

#include <kj/async.h>

#include <memory>
#include <utility>

namespace pessoa::api {

template <class T>
struct bridged {
  kj::Promise<result<T>> promise;
  actors::responder_ptr<T> reply;
};

namespace bridge_parts {

// Only the loop uses the pointer. It is null once the promise is gone.
template <class T>
using shared_fulfiller = std::shared_ptr<kj::PromiseFulfiller<result<T>>*>;

template <class T>
class promise_end {
public:
  promise_end(kj::PromiseFulfiller<result<T>>& fulfiller, shared_fulfiller<T> shared)
      : shared_(std::move(shared)) {
    *shared_ = &fulfiller;
  }
  ~promise_end() { *shared_ = nullptr; }
  promise_end(const promise_end&) = delete;
  promise_end& operator=(const promise_end&) = delete;

private:
  shared_fulfiller<T> shared_;
};

template <class T>
struct responder_end {
  responder_end(io_loop& loop, shared_fulfiller<T> shared, actors::lazy_error if_dropped)
      : loop(loop), shared(std::move(shared)),
        reply([this](result<T> outcome) { post(std::move(outcome)); }, std::move(if_dropped)) {}

  void post(result<T> outcome) {
    loop.post([to = std::move(shared), outcome = std::move(outcome)]() mutable {
      if (*to != nullptr) (*to)->fulfill(std::move(outcome));
    });
  }

  io_loop& loop;
  shared_fulfiller<T> shared;
  actors::responder<T> reply; // last, because its destructor may use the others
};

} // namespace bridge_parts

// Requires: called on `loop`, which outlives every actor that may hold the reply.
template <class T>
bridged<T> bridge(io_loop& loop, actors::lazy_error if_dropped) {
  auto shared = std::make_shared<kj::PromiseFulfiller<result<T>>*>(nullptr);
  auto promise = kj::newAdaptedPromise<result<T>, bridge_parts::promise_end<T>>(shared);
  auto end = std::make_shared<bridge_parts::responder_end<T>>(loop, std::move(shared), std::move(if_dropped));
  return {kj::mv(promise), {end, &end->reply}};
}

} // namespace pessoa::api
