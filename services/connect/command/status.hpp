// The state of connectors and their tasks, for `pessoa connect status` and the HTTP API.
#pragma once

#include "pessoa/cluster.hpp"
#include "services/program/json.hpp"

namespace pessoa::connect {

// Of all connectors if `only` is empty. Error: not_found.
client::result<program::json> connectors_as_json(const client::cluster& cluster, const std::string& only);

} // namespace pessoa::connect
