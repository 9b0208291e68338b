// The steps that each writer of an application's reports takes first. The arguments outlive the routines.
#pragma once

#include "services/streams/status/application_reports.hpp"
#include "services/streams/worker/client_parts.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace pessoa::streams {

// Creates the topic if it is missing, and reads it. `home` is the topic APP.topology.
routine<application_reports> open_reports(cluster_access& cluster, const std::string& application,
                                          const client::topic_info& home, std::optional<int32_t> replicas);

// A group that does not exist is empty.
routine<client::group_description> look_at_group(cluster_access& cluster, const std::string& application);

} // namespace pessoa::streams
