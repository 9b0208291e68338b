// In-sync sets of which the controller hears no member, as after a restart of all nodes. Were their members fenced one by one, the first
// would seem overtaken by processes that have ended too, and no election would wait for it.
#pragma once

#include "protocol/metadata/metadata_image.hpp"

#include <set>

namespace pessoa::protocol {

// Before `node` is fenced: all members leave each such set that it shares with others, and stay eligible. `heard`: the nodes whose
// registered process the controller hears.
metadata_records empty_unheard_sets(node_id node, const metadata_image& image,
                                    const std::set<node_id>& heard);

} // namespace pessoa::protocol
