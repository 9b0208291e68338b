// The calls about transactions, of Session and Admin. Each is answered by a coordinator, here or by way of its node.
// `caller` must outlive the promises.
#pragma once

#include "node/rpc/caller.hpp"

namespace pessoa::node {

kj::Promise<void> init_transactions(
    rpc_caller& caller,
    capnp::CallContext<wire::Session::InitTransactionsParams, wire::Session::InitTransactionsResults>
        context);
kj::Promise<void>
send_offsets(rpc_caller& caller,
             capnp::CallContext<wire::Session::SendOffsetsParams, wire::Session::SendOffsetsResults> context);
kj::Promise<void> end_transaction(
    rpc_caller& caller,
    capnp::CallContext<wire::Session::EndTransactionParams, wire::Session::EndTransactionResults> context);
kj::Promise<void> stable_offsets(
    rpc_caller& caller,
    capnp::CallContext<wire::Session::StableOffsetsParams, wire::Session::StableOffsetsResults> context);

kj::Promise<void> list_transactions(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::ListTransactionsParams, wire::Admin::ListTransactionsResults> context);
kj::Promise<void> describe_transaction(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::DescribeTransactionParams, wire::Admin::DescribeTransactionResults>
        context);
kj::Promise<void> abort_transaction(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::AbortTransactionParams, wire::Admin::AbortTransactionResults> context);

} // namespace pessoa::node
