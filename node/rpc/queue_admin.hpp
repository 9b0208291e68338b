// The calls of the Admin capability about queues. They are served by the queue's coordinator, and are not forwarded.
#pragma once

#include "node/rpc/caller.hpp"

namespace pessoa::node {

using create_queue_context =
    capnp::CallContext<wire::Admin::CreateQueueParams, wire::Admin::CreateQueueResults>;
using open_queue_context = capnp::CallContext<wire::Admin::OpenQueueParams, wire::Admin::OpenQueueResults>;
using describe_queue_context =
    capnp::CallContext<wire::Admin::DescribeQueueParams, wire::Admin::DescribeQueueResults>;
using alter_queue_context = capnp::CallContext<wire::Admin::AlterQueueParams, wire::Admin::AlterQueueResults>;
using seek_queue_context = capnp::CallContext<wire::Admin::SeekQueueParams, wire::Admin::SeekQueueResults>;
using delete_queue_context =
    capnp::CallContext<wire::Admin::DeleteQueueParams, wire::Admin::DeleteQueueResults>;
using restore_queue_context =
    capnp::CallContext<wire::Admin::RestoreQueueParams, wire::Admin::RestoreQueueResults>;

result<void> check_queue_name(std::string_view queue);

kj::Promise<void> create_queue(rpc_caller& caller, create_queue_context context);
kj::Promise<void> open_queue(rpc_caller& caller, open_queue_context context);
kj::Promise<void> describe_queue(rpc_caller& caller, describe_queue_context context);
kj::Promise<void> alter_queue(rpc_caller& caller, alter_queue_context context);
kj::Promise<void> seek_queue(rpc_caller& caller, seek_queue_context context);
kj::Promise<void> delete_queue(rpc_caller& caller, delete_queue_context context);
kj::Promise<void> restore_queue(rpc_caller& caller, restore_queue_context context);

} // namespace pessoa::node
