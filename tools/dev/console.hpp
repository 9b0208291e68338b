// The web console and the schema registry of a development cluster: processes that outlive `pessoa dev up`, as the nodes do.
#pragma once

#include "services/program/command.hpp"

namespace pessoa::dev {

struct dev_service {
  std::string name, url; // "console" or "registry"
};

// Starts those that do not run. `directory` is the cluster's, and gets the logs. A default port that is taken is replaced
// by a free one.
result<void> start_dev_services(const std::string& profile, const std::string& directory,
                                std::optional<int64_t> registry_port);
std::vector<dev_service> running_dev_services(const std::string& directory);
void stop_dev_services(const std::string& directory);

} // namespace pessoa::dev
