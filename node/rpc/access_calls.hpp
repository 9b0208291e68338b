// The admin calls about users and access rules.
#pragma once

#include "api/front.hpp"
#include "schema/wire/client.capnp.h"

namespace pessoa::node {

kj::Promise<void>
list_access(const api::front& to,
            capnp::CallContext<wire::Admin::AccessParams, wire::Admin::AccessResults> context);
kj::Promise<void>
change_access(api::front& to,
              capnp::CallContext<wire::Admin::ChangeAccessParams, wire::Admin::ChangeAccessResults> context);
kj::Promise<void>
check_access(const api::front& to,
             capnp::CallContext<wire::Admin::CheckAccessParams, wire::Admin::CheckAccessResults> context);

} // namespace pessoa::node
