// Publishes the description of a topic that a program writes. A writer goes on without one, so most refusals are only warnings.
#pragma once

#include "client/worker/cluster_access.hpp"
#include "pessoa/admin.hpp"

namespace pessoa::client {

// The value is a warning with its remedy: another publisher's description stays, or this one is too large. It is empty if the
// description was stored. Errors: the others of admin::publish_columns().
pending<std::string> offer_columns(cluster_access& cluster, const std::string& topic,
                                   const published_columns& columns);

} // namespace pessoa::client
