// The status report for programs. Its fields and metrics are a contract.
#pragma once

#include "services/program/json.hpp"
#include "tools/status/status_report.hpp"

#include <string>

namespace pessoa::status {

// {ok, clusterId, parts: {PART: "ok" or its worst severity}, findings: [{severity, part, name, message, command}]}; the
// cluster's id, a name and a command may be null.
program::json status_as_json(const status_report& report);

// In Prometheus's text format. Every series is always there, and none has a name from the cluster.
std::string status_as_metrics(const status_report& report);

} // namespace pessoa::status
