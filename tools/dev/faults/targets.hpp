// Finds the nodes that a fault means at this moment. For a role it asks the cluster.
#pragma once

#include "tools/dev/dev_cluster.hpp"
#include "tools/dev/faults/fault.hpp"

#include <set>

namespace pessoa::dev {

struct resolved_fault {
  fault what;
  std::vector<dev_node> nodes;
  std::vector<dev_node> other_ends; // of links
  std::string topic_id;             // of what.topic
};

// `cut_off` has the ids of nodes whose view may be outdated; they are asked only if no other node runs.
// Errors: not_found (naming the target, and what exists instead), invalid_argument (this cluster cannot have that fault).
result<resolved_fault> resolve_fault(const fault& what, const dev_cluster& cluster,
                                     const std::set<int>& cut_off);

} // namespace pessoa::dev
