// The calls of the Consumer capability that go to a queue's dispatcher on this node.
#pragma once

#include "node/rpc/caller.hpp"

namespace pessoa::node {

kj::Promise<void> work(const std::shared_ptr<rpc_caller>& caller,
                       capnp::CallContext<wire::Consumer::WorkParams, wire::Consumer::WorkResults> context);
kj::Promise<void> retry_letters(
    rpc_caller& caller,
    capnp::CallContext<wire::Consumer::RetryLettersParams, wire::Consumer::RetryLettersResults> context);
using retry_selected_context = capnp::CallContext<wire::Consumer::RetrySelectedLettersParams,
                                                  wire::Consumer::RetrySelectedLettersResults>;
kj::Promise<void> retry_selected_letters(rpc_caller& caller, retry_selected_context context);
using discard_letters_context =
    capnp::CallContext<wire::Consumer::DiscardLettersParams, wire::Consumer::DiscardLettersResults>;
kj::Promise<void> discard_letters(rpc_caller& caller, discard_letters_context context);

} // namespace pessoa::node
