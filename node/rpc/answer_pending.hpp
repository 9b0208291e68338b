// For calls that wait for one result of the front.
#pragma once

#include "node/rpc/caller.hpp"
#include "node/rpc/translate.hpp"

namespace pessoa::node {

// Counts the call as pending until `ask` is answered, and passes a value on to `write`.
template <class T, class Context, class Ask, class Write>
kj::Promise<void> answer_pending(rpc_caller& caller, Context context, Ask ask, Write write) {
  auto parked = caller.park();
  if (!parked) return fail(context, parked.error());
  return ask()
      .then([context, write](const result<T>& done) mutable {
        if (!done) return refuse(context, done.error());
        write(*done, context.getResults());
      })
      .attach(std::move(*parked));
}

} // namespace pessoa::node
