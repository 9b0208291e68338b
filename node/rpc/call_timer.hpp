// Counts the duration of an RPC call in the node's request times.
#pragma once

#include "node/rpc/caller.hpp"

#include <capnp/schema.h>

namespace pessoa::node {

// By the methods' ordinals.
std::vector<timed_request> timed_methods(const capnp::InterfaceSchema& interface);

// The call lasts as long as this lives. It may outlive the caller, but not the node.
class call_timer {
public:
  call_timer(const rpc_caller& caller, timed_request kind)
      : times_(caller.node.times), time_(&caller.to.time()), began_(time_->now()), kind_(kind) {}
  call_timer(call_timer&&) = default;
  call_timer(const call_timer&) = delete;
  call_timer& operator=(call_timer&&) = delete;
  call_timer& operator=(const call_timer&) = delete;
  ~call_timer() {
    if (times_ != nullptr) times_->add(kind_, time_->now() - began_);
  }

private:
  std::shared_ptr<request_times> times_;
  const clock* time_;
  instant began_;
  timed_request kind_;
};

} // namespace pessoa::node
