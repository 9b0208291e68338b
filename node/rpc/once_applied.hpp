// For calls that name a topic by its id, and so need the metadata index `atLeast`.
#pragma once

#include "node/rpc/caller.hpp"
#include "node/rpc/translate.hpp"

namespace pessoa::node {

// Below the request timeout of clients, so that they get the reason.
inline constexpr uint32_t at_least_timeout_ms = 20'000;

template <class Context, class Continue>
kj::Promise<void> once_applied(rpc_caller& caller, Context context, Continue go_on) {
  const metadata_index at_least{context.getParams().getAtLeast()};
  if (caller.to.routes()->index >= at_least) return go_on();
  auto parked = caller.park();
  if (!parked) return fail(context, parked.error());
  return caller.to.applied(at_least, at_least_timeout_ms)
      .then([context, go_on](const result<metadata_index>& applied) mutable {
        return applied ? go_on() : fail(context, applied.error());
      })
      .attach(std::move(*parked));
}

template <class Context>
auto answer_with_index(Context context) {
  return [context](const result<controller_outcome>& done) mutable {
    if (done)
      context.getResults().setIndex(done->index.value());
    else
      refuse(context, done.error());
  };
}

} // namespace pessoa::node
