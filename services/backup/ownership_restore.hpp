// Gives a restored or mirrored topic the owner and the isolation of its original.
#pragma once

#include "pessoa/admin.hpp"
#include "schema/topic_ownership.hpp"

namespace pessoa::backup {

// Changes only what differs. Errors: those of admin::set_owner().
client::result<void> restore_ownership(const client::admin& admin, const client::topic_info& copy,
                                       const topic_ownership& original);

} // namespace pessoa::backup
