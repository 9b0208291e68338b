// A worker's metrics in Prometheus's text format.
#pragma once

#include "services/connect/runtime/context.hpp"

namespace pessoa::connect {

std::string to_prometheus(const std::map<std::string, metrics>& by_connector);

} // namespace pessoa::connect
