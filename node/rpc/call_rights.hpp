// The rights that each RPC call needs. They are checked at the node that the client has reached, before a call runs or is forwarded.
#pragma once

#include "node/rpc/call_timer.hpp"
#include "node/rpc/caller.hpp"
#include "schema/wire/cancellation.hpp"

#include <capnp/schema.h>

namespace pessoa::node {

using untyped_call = capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer>;

// A method without a row fails the build.
// False: the call has its error. `group` is that of a membership.
bool admit_call(rpc_caller& caller, const capnp::InterfaceSchema& interface, uint16_t method,
                const std::string& group, untyped_call& call);

// The base of every capability behind the login.
template <class Interface>
class guarded_server : public cancellable_server<Interface> {
public:
  // The derived class keeps `caller` alive.
  explicit guarded_server(rpc_caller& caller, std::string group = {})
      : guarded_(caller), guarded_group_(std::move(group)) {}

  capnp::Capability::Server::DispatchCallResult dispatchCall(uint64_t interface, uint16_t method,
                                                             untyped_call call) override {
    if (!guarded_.to.who().is_unrestricted() && interface == capnp::typeId<Interface>()
        && !admit_call(guarded_, capnp::Schema::from<Interface>(), method, guarded_group_, call))
      return {kj::READY_NOW, false};
    static const auto timed_as = timed_methods(capnp::Schema::from<Interface>());
    call_timer timer{guarded_, method < timed_as.size() ? timed_as[method] : timed_request::other};
    auto dispatched = cancellable_server<Interface>::dispatchCall(interface, method, call);
    dispatched.promise = dispatched.promise.attach(std::move(timer));
    return dispatched;
  }

private:
  rpc_caller& guarded_;
  const std::string guarded_group_;
};

} // namespace pessoa::node
