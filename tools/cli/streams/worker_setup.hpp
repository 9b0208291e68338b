// The steps that `pessoa sql` takes before it starts a worker.
#pragma once

#include "services/streams/worker/topology_record.hpp"
#include "tools/cli/streams/worker_command.hpp"

namespace pessoa::cli {

// The record of the application's earlier runs; empty if it is new. Waits out failures of nodes, as a worker does.
client::result<streams::topology_record>
find_earlier_runs(const client::cluster& cluster, const std::string& application, program::console& term);

// For results that replace each other: creates the topic as a compacted one, or warns if it is not.
client::result<void> prepare_table_target(const client::cluster& cluster, const client::topic_info& input,
                                          const std::string& target, const streams::settings& settings,
                                          program::console& term);

} // namespace pessoa::cli
