// The admin calls about users and access rules.
#pragma once

#include "node/rpc/caller.hpp"
#include "schema/wire/client.capnp.h"

namespace pessoa::node {

kj::Promise<void>
list_access(const api::front& to,
            capnp::CallContext<wire::Admin::AccessParams, wire::Admin::AccessResults> context);
kj::Promise<void>
export_access(const api::front& to,
              capnp::CallContext<wire::Admin::ExportAccessParams, wire::Admin::ExportAccessResults> context);
kj::Promise<void>
change_access(api::front& to,
              capnp::CallContext<wire::Admin::ChangeAccessParams, wire::Admin::ChangeAccessResults> context);
kj::Promise<void>
check_access(const api::front& to,
             capnp::CallContext<wire::Admin::CheckAccessParams, wire::Admin::CheckAccessResults> context);
kj::Promise<void>
list_quotas(const api::front& to,
            capnp::CallContext<wire::Admin::QuotasParams, wire::Admin::QuotasResults> context);
// A relay is answered for this node alone.
kj::Promise<void> report_security(
    rpc_caller& caller,
    capnp::CallContext<wire::Admin::SecurityStatusParams, wire::Admin::SecurityStatusResults> context);

} // namespace pessoa::node
