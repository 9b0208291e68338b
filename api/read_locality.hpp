// Where a consumer that names its rack should read a partition, as far as the routes tell. The leader decides the rest.
#pragma once

#include "actors/client_requests.hpp"
#include "actors/routing.hpp"

#include <functional>
#include <string_view>

namespace pessoa::api {

// `has_listener`: whether the client can connect to that node.
[[nodiscard]] actors::read_locality
locate_read(const actors::routing_snapshot& routes, node_id self, const partition_key& key,
            std::string_view rack, const std::function<bool(const node_registered&)>& has_listener);

} // namespace pessoa::api
