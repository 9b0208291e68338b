// The sinks that read a topic, for the commands that delete it or write it anew.
#pragma once

#include "pessoa/cluster.hpp"

#include <string>
#include <vector>

namespace pessoa::connect {

// A warning for each sink that reads one of these topics. It leaves out the connectors that cannot be read now, or by this user.
std::vector<std::string> describe_reading_sinks(const client::cluster& cluster,
                                                const std::vector<std::string>& topics);

} // namespace pessoa::connect
