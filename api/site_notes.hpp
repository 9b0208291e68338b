// The notes of `pessoa cluster health` about the settings of a cluster that spans sites.
#pragma once

#include "actors/routing.hpp"

#include <string>
#include <vector>

namespace pessoa::api {

// Nodes that differ in round-trip or leader-rack, and leader racks without a node. These are notes and no reasons, because a
// rolling restart that changes a setting waits for health between its steps.
void add_site_notes(const actors::routing_snapshot& routes, std::vector<std::string>& notes);

} // namespace pessoa::api
