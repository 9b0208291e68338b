// Leaves in the cluster the error that has ended a worker before it joined its group.
#pragma once

#include "pessoa/cluster.hpp"
#include "pessoa/streams/settings.hpp"

#include <string>

namespace pessoa::streams {

// Does nothing unless the application exists, and gives up after a few seconds. Of `options` it uses the statement, the
// replicas and explain_end. For a thread that may block.
void report_start_failure(const client::cluster& cluster, const std::string& application,
                          const settings& options, const client::error& why);

} // namespace pessoa::streams
