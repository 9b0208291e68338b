// Shared by the commands that move partitions and stop or remove nodes.
#pragma once

#include "services/program/connection.hpp"

#include <functional>

namespace pessoa::cli {

// -p, --partition
program::option add_partition_index(program::command app, std::optional<int32_t>& target, std::string about);

using decide_function = std::function<client::result<client::decision>(const client::admin&)>;
// Connects, names the cluster and calls `decide`. Prints its notes and then `done`, or the error. Returns the exit status.
int run_operation(program::console& term, const program::connection_options& connection,
                  const decide_function& decide, const std::string& done);
int run_operation(program::console& term, const client::cluster& cluster, const decide_function& decide,
                  const std::string& done);

} // namespace pessoa::cli
