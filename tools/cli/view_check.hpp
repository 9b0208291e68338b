// For commands that print one node's view of the metadata, which is outdated while that node is cut off.
#pragma once

#include "services/program/connection.hpp"

#include <functional>

namespace pessoa::cli {

// Waits briefly for a controller, calls `show`, and returns its exit status. If the node that answers has no controller, it
// calls `show` all the same, reports an error, and returns exit_unhealthy.
int show_checked_view(program::console& term, const client::cluster& cluster,
                      const std::function<int()>& show);

} // namespace pessoa::cli
