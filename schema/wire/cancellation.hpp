// Lets a method decide, while it runs, that its call ends when the caller gives up or disconnects.
//
// Cap'n Proto 0.9 has a function for that. Version 1 takes the decision from the result of dispatchCall(), and otherwise offers
// only an annotation for all calls of a method, which 0.9 cannot compile.
#pragma once

#include "schema/base/assert.hpp"

#include <capnp/capability.h>

#include <utility>

namespace pessoa {

#if CAPNP_VERSION_MAJOR < 1

template <class Interface>
using cancellable_server = typename Interface::Server;

template <class Context>
void allow_cancellation(Context& context) {
  context.allowCancellation();
}

#else

// Of the call that this thread is dispatching.
inline thread_local bool* is_call_cancellable = nullptr;

// The base of every server with a method that calls allow_cancellation().
template <class Interface>
class cancellable_server : public Interface::Server {
public:
  capnp::Capability::Server::DispatchCallResult
  dispatchCall(uint64_t interface, uint16_t method,
               capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer> call) override {
    bool is_cancellable = false;
    auto* const outer = std::exchange(is_call_cancellable, &is_cancellable);
    const auto restore = kj::defer([outer] { is_call_cancellable = outer; });
    auto dispatched = Interface::Server::dispatchCall(interface, method, call);
    dispatched.allowCancellation = is_cancellable;
    return dispatched;
  }
};

// Requires: the method has not returned its promise yet.
template <class Context>
void allow_cancellation(Context& /*context*/) {
  PESSOA_ASSERT(is_call_cancellable != nullptr);
  *is_call_cancellable = true;
}

#endif

} // namespace pessoa
