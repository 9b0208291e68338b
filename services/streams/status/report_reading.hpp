// Reads the reports of applications from outside, within a time limit.
#pragma once

#include "pessoa/cluster.hpp"
#include "services/streams/status/application_reports.hpp"

#include <chrono>
#include <map>
#include <string>

namespace pessoa::streams {

// `topology_ids` has the id of each application's topic APP.topology. All are read side by side, so a silent node costs one
// wait and hides no other answer. An application without a topic of reports has empty ones. For a thread that may block.
std::map<std::string, client::result<application_reports>>
read_reports(const client::cluster& cluster, const std::map<std::string, std::string>& topology_ids,
             std::chrono::milliseconds patience);

} // namespace pessoa::streams
