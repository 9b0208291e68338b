// The web console of a development cluster: a process that outlives `pessoa dev up`, as the nodes do.
#pragma once

#include "tools/common/program/command.hpp"

namespace pessoa::cli {

// Returns its URL, also if it runs already. `directory` is the cluster's, and gets the log.
result<std::string> start_dev_console(const std::string& profile, const std::string& directory);
void stop_dev_console(const std::string& directory);

} // namespace pessoa::cli
