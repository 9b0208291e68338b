// Relieves an overloaded node. It exchanges a heavy partition there with a light one elsewhere, or moves one alone.
//
// No change raises the measure of the counts (protocol/metadata/balance.hpp) on any level, so that balancing has no reason to undo
// it. Loads are computed from the partitions' averages and their final places, so running moves count as done.
#pragma once

#include "protocol/load/load_levels.hpp"
#include "protocol/metadata/metadata_image.hpp"

#include <set>

namespace pessoa::protocol {

struct load_view {
  std::map<node_id, const load_report*> reports;    // of the nodes that share the load
  std::set<node_id> unreliable;                     // they take nothing
  std::set<std::pair<partition_key, node_id>> held; // that node keeps its part in that partition
  load_settings settings;
  timestamp wall;
  // The last resort: a node that receives too much cannot pass it on while it is held.
  bool may_overload = false;
};

// One proposal, with a moved_for_load for each change. Empty unless it lowers the highest level among the nodes that it concerns
// by a twentieth. Requires: `node` has a report.
[[nodiscard]] metadata_records relieve_node(const metadata_image& image, const load_view& view,
                                            load_kind kind, node_id node);

} // namespace pessoa::protocol
